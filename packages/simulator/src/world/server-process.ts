import type { Zxid } from '@zkl/consensus';
import type { RpcCalls, ServerOptions, ZklServer } from '@zkl/server/testing';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { VirtualProcess } from '@zkl/testing/virtual-time';
import type { CallServer } from './server-connection.ts';
import type { WorldSettings } from './settings.ts';

/** One process of the production server, from its start to its exit. */
export class ServerProcess implements CallServer {
  readonly process: VirtualProcess;
  readonly bufferedBytesMax: number;
  rpcCalls: RpcCalls | undefined;
  server: ZklServer | undefined;
  admin: { whyNotReady(): string | undefined } | undefined;
  expiresInMs: ((session: Zxid) => number | undefined) | undefined;
  state: ZnodeStateMachine | undefined;
  witness: { readonly isWitness: boolean | undefined } | undefined;
  /** Whether the server's id has been in a committed member list while this process ran. */
  wasListed = false;
  /** Whether the server was removed or has asked to leave. It then stops announcing itself. */
  hasLeft = false;
  readonly number: number;

  constructor(process: VirtualProcess, number: number, { streamBytesMax }: WorldSettings) {
    this.process = process;
    this.number = number;
    this.bufferedBytesMax = streamBytesMax;
  }

  /** The true time until this server may expire a session. Undefined unless it leads and has it. */
  remainingMsOf(sessionId: number): number | undefined {
    const ownMs = this.expiresInMs?.({ epoch: Math.floor(sessionId / 2 ** 32), counter: sessionId % 2 ** 32 });
    return ownMs === undefined ? undefined : ownMs / this.process.clockRate;
  }
}

/** Lowers the server's limits, so that a small workload reaches them. */
export function withSmallLimits(options: ServerOptions, settings: WorldSettings): ServerOptions {
  return {
    ...options,
    // Without a policy, a server accepts ACLs only if it listens on loopback.
    ...(settings.zookeeper && { host: '127.0.0.1' }),
    limits: {
      ...options.limits,
      blockBytesMax: settings.blockBytesMax,
      snapshotEveryBytes: settings.snapshotEveryBytes,
      // Frequent snapshots are also slow, so that more writes happen while one is taken.
      snapshotBytesPerSecond: settings.snapshotEveryBytes * 100,
      historyChangesMax: settings.historyChanges,
      // The change history must fit the largest allowed value, or the server exits.
      historyBytesMax: 1 << 22,
      requestsInFlightMax: settings.requestsInFlightMax,
      ephemeralsTogetherMax: settings.ephemeralsTogether,
    },
  };
}
