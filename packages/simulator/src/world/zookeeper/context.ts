import type { Random } from '@zkl/testing/virtual-time';
import type { WorldClientContext } from '../client.ts';
import type { RecordedClient } from '../checker-records.ts';
import type { NetworkNode } from '../server-network.ts';
import type { ZooKeeperChecker } from '../zookeeper-records.ts';
import type { ZooKeeperSettings } from '../zookeeper-settings.ts';

/** The parts of the simulation that ZooKeeper clients use, and the events that they report. */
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
  /**
   * The user name for ZooKeeper's `digest` authentication. A client keeps it when its process is
   * replaced.
   */
  readonly user: string;
  /** True once the faults have ended. */
  readonly isStopping: boolean;
  /** Returns a value that nothing else in the simulation writes. */
  newValue(): string;
  sleep(ms: number): Promise<void>;
  log(text: string): void;
}
