import type { RpcCalls, ServerOptions, ZklServer } from '@zkl/server/testing';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { FIRST_RELEASE } from './releases.js';
import type { CallServer } from './server-connection.js';
import type { VirtualProcess } from './virtual-process.js';
import type { WorldSettings } from './settings.js';

/** One run of a server's process: the production server, whole. */
export class ServerProcess implements CallServer {
  readonly process: VirtualProcess;
  readonly bufferedBytesMax: number;
  rpcCalls: RpcCalls | undefined;
  server: ZklServer | undefined;
  state: ZnodeStateMachine | undefined;
  witness: { readonly isWitness: boolean | undefined } | undefined;
  /** Whether its id has been in a committed member list while it ran. */
  wasListed = false;
  /** Whether it was removed or has asked to leave. It does not announce itself after that. */
  hasLeft = false;
  readonly number: number;
  readonly knowsClusterUuid: boolean;

  constructor(process: VirtualProcess, number: number, release: number, { streamBytesMax }: WorldSettings) {
    this.process = process;
    this.number = number;
    this.bufferedBytesMax = streamBytesMax;
    this.knowsClusterUuid = release !== FIRST_RELEASE;
  }
}

/** Little data must reach what much data does elsewhere. */
export function withSmallLimits(options: ServerOptions, settings: WorldSettings): ServerOptions {
  return {
    ...options,
    // Without a policy, a server accepts ACLs only if it listens on loopback.
    ...(settings.zookeeper && { host: '127.0.0.1' }),
    limits: {
      ...options.limits,
      blockBytesMax: settings.blockBytesMax,
      snapshotEveryBytes: settings.snapshotEveryBytes,
      // Where they are frequent they take long: the more comes between their pieces.
      snapshotBytesPerSecond: settings.snapshotEveryBytes * 100,
      historyChangesMax: settings.historyChanges,
      // Room for the largest value that the cluster takes: a server without it ends.
      historyBytesMax: 1 << 22,
      requestsInFlightMax: settings.requestsInFlightMax,
      ephemeralsTogetherMax: settings.ephemeralsTogether,
    },
  };
}
