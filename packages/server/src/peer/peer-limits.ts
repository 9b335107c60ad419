import { resolveBounded, type BoundedOption } from '../base/bounded-options.js';

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * The limits and timeouts of peer connections, with their defaults and valid ranges. Times are in
 * milliseconds, sizes in bytes.
 */
const PEER_LIMITS = {
  /**
   * The maximum frame size. It must fit the largest `append` message, which holds a few log blocks.
   */
  frameBytesMax: { default: 64 * MIB, min: 64 * KIB, max: 1_024 * MIB },
  /**
   * The maximum size of the send buffer for one peer. If it is exceeded, the peer is disconnected,
   * and catches up from the leader after it reconnects.
   */
  bufferedBytesMax: { default: 128 * MIB, min: 128 * KIB, max: 4_096 * MIB },
  /** The timeout for establishing a TCP connection to a peer. */
  connectTimeoutMs: { default: 2_000, min: 50, max: 60_000 },
  /**
   * The timeout for the whole handshake, on either side. It must exceed `probeTimeoutMs`, because a
   * handshake may wait for a probe.
   */
  handshakeTimeoutMs: { default: 5_000, min: 100, max: 60_000 },
  /** The maximum number of concurrent incoming handshakes. At the limit, the oldest is dropped. */
  handshakesMax: { default: 128, min: 4, max: 65_536 },
  /**
   * The initial reconnect backoff, which doubles with jitter up to `redialMaxMs`. It applies from
   * the second attempt on; the first is almost immediate.
   */
  redialMinMs: { default: 50, min: 1, max: 60_000 },
  redialMaxMs: { default: 1_000, min: 1, max: 600_000 },
  /** The interval between pings on each peer connection. */
  pingIntervalMs: { default: 500, min: 10, max: 60_000 },
  /** A connection is closed after this many consecutive ping intervals without incoming data. */
  silentIntervalsMax: { default: 6, min: 2, max: 1_000 },
  /**
   * How long an existing connection has to answer a ping when a second process connects with the
   * same server id.
   */
  probeTimeoutMs: { default: 1_000, min: 50, max: 30_000 },
  /** The maximum number of forwarded writes in flight, per peer and direction. */
  forwardsMax: { default: 16_384, min: 1, max: 1_000_000 },
  /**
   * The maximum total size of forwarded writes in flight, per peer and direction. A single write
   * may exceed it.
   */
  forwardBytesMax: { default: 64 * MIB, min: 1, max: 1_024 * MIB },
  /**
   * How long a forwarded write, a removal or a leadership transfer waits for the leader's reply
   * before its outcome is `unknown`.
   */
  forwardTimeoutMs: { default: 30_000, min: 100, max: 600_000 },
  /** Either side aborts a snapshot transfer that makes no progress for this long. */
  snapshotStallMs: { default: 10_000, min: 100, max: 600_000 },
  /**
   * How long the sender waits for a snapshot to be installed after the receiver has read all of it.
   */
  snapshotInstallMs: { default: 300_000, min: 100, max: 3_600_000 },
  /** The maximum number of snapshot bytes in one frame. */
  snapshotFrameBytes: { default: 256 * KIB, min: 1, max: 16 * MIB },
  /** How many bytes of a snapshot the receiver buffers before it pauses reading from the socket. */
  snapshotReadAheadBytes: { default: MIB, min: 1, max: 256 * MIB },
} as const satisfies Record<string, BoundedOption>;

/**
 * Overrides for the limits of a peer transport. Omitted keys get their default from `PEER_LIMITS`.
 */
export type PeerLimits = { readonly [key in keyof typeof PEER_LIMITS]?: number | undefined };

/** The limits of a peer transport, with all defaults applied. */
export type ResolvedPeerLimits = Readonly<Record<keyof typeof PEER_LIMITS, number>>;

/**
 * Applies the defaults and validates the limits. Throws an `OptionRangeError` that names the
 * option, its value and its valid range.
 */
export function resolvePeerLimits(given: PeerLimits = {}): ResolvedPeerLimits {
  return resolveBounded('peerLimits', PEER_LIMITS, given);
}
