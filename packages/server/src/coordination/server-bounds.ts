import type { PeerLimits } from '../peer/peer-limits.js';
import type { IdentityDelays } from '../replica/identity/identity-delays.js';
import type { StreamBounds } from './stream/stream-bounds.js';

/** What may wait within a server, beside what its options say. Only simulations set it. */
export interface ServerBounds {
  /** In one session stream. */
  readonly stream: StreamBounds;
  /** Bytes of a piece of a snapshot for a watch, about. */
  readonly snapshotPieceBytes: number;
  /** Signs of life that go to the leader in one batch. */
  readonly touchesMax: number;
  /** How long a join of a busy lock waits for another write, in milliseconds. */
  readonly joinWaitMs?: number;
  /** On the links with other servers. */
  readonly peers: PeerLimits;
  readonly identity?: IdentityDelays;
}
