import type { Random } from '../../shared/random.js';
import type { WorldClientContext } from '../client.js';
import type { RecordedClient } from '../records.js';
import type { NetworkNode } from '../server-network.js';
import type { ZooKeeperChecker } from './records.js';
import type { ZooKeeperSettings } from './settings.js';

/** What ZooKeeper clients need of the world, and report to it. */
export interface ZooKeeperContext extends WorldClientContext {
  /** The number of machines, whether or not a server runs on them. */
  readonly machines: number;
  check(report: (checker: ZooKeeperChecker) => void): void;
}

/** One process of a ZooKeeper client, as its sessions and actors see it. */
export interface ClientProcess extends RecordedClient {
  readonly context: ZooKeeperContext;
  readonly settings: ZooKeeperSettings;
  readonly node: NetworkNode;
  readonly random: Random;
  /** The user name of its digest. All processes of a slot have the same. */
  readonly user: string;
  /** True once the faults have ended. */
  readonly isStopping: boolean;
  /** Returns a value that nothing else in the run writes. */
  newValue(): string;
  sleep(ms: number): Promise<void>;
  log(text: string): void;
}
