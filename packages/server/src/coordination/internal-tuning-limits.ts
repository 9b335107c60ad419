import type { NodeLimits } from '@zkl/consensus';
import type { FrontEndLimits } from '@zkl/zookeeper';
import type { PeerLimits } from '../peer/peer-limits.ts';
import type { IdentityDelays } from '../replica/identity/mismatch-delays.ts';
import type { WriteWindowLimits } from './request/write-window.ts';
import type { StreamLimits } from './stream/stream-limits.ts';
import type { DeliveryLimits } from './watch/delivery-queue.ts';

/**
 * Internal queue limits and delays that have no option. Only tests and the simulator change them.
 */
export interface ServerBounds {
  /** The limits on pending operations, responses and events in one session stream. */
  readonly stream: StreamLimits;
  /** The limits on the watch events of all streams together. */
  readonly delivery?: Partial<DeliveryLimits> | undefined;
  readonly window?: WriteWindowLimits | undefined;
  /** The approximate size of one piece of the initial snapshot that a watch receives. */
  readonly snapshotPieceBytes: number;
  /** The changes in one segment of the index for lagging watches. At most 1,024, the default. */
  readonly indexSegmentChanges?: number | undefined;
  /** The most session heartbeats that a follower sends to the leader in one batch. */
  readonly touchesMax: number;
  /**
   * How long a write that joins a contended lock's queue waits to be batched with another write.
   */
  readonly joinWaitMs?: number;
  /** False makes lock waiters use watches, as they do in a browser. */
  readonly supportsAwaitTurn?: boolean;
  /** The largest state that stays readable while a snapshot from the leader is loaded. */
  readonly keptStateBytesMax?: number | undefined;
  /** The znodes that one block may change, unless it has only one write. */
  readonly blockChangesMax?: number | undefined;
  /** The sessions and ephemeral znodes in one expiry, unless it has only one session. */
  readonly expiryChangesMax?: number | undefined;
  /** The limits and timeouts of peer connections. */
  readonly peers: PeerLimits;
  /** The limits of the consensus node that are not options. */
  readonly node?: Partial<Pick<NodeLimits, 'inflightBytes' | 'windowBytes'>>;
  readonly identity?: IdentityDelays;
  readonly zookeeper?: Partial<FrontEndLimits>;
}
