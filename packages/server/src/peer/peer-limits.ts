const KIB = 1024;
const MIB = 1024 * KIB;

/** The default limits and timeouts of peer connections. */
export const PEER_LIMITS = {
  /**
   * The maximum frame size. It must fit the largest `append` message, which holds a few log blocks.
   */
  frameBytesMax: 64 * MIB,
  /**
   * The maximum size of the send buffer for one peer. If it is exceeded, the peer is disconnected,
   * and catches up from the leader after it reconnects.
   */
  bufferedBytesMax: 128 * MIB,
  /** The timeout for establishing a TCP connection to a peer. */
  connectTimeoutMs: 2_000,
  /**
   * The timeout for the whole handshake, on either side. It must exceed `probeTimeoutMs`, because a
   * handshake may wait for a probe.
   */
  handshakeTimeoutMs: 5_000,
  /** The maximum number of concurrent incoming handshakes. At the limit, the oldest is dropped. */
  handshakesMax: 128,
  /**
   * The initial reconnect backoff, which doubles with jitter up to `redialMaxMs`. It applies from
   * the second attempt on; the first is almost immediate.
   */
  redialMinMs: 50,
  redialMaxMs: 1_000,
  /** The interval between pings on each peer connection. */
  pingIntervalMs: 500,
  /** A connection is closed after this many consecutive ping intervals without incoming data. */
  silentIntervalsMax: 6,
  /**
   * How long an existing connection has to answer a ping when a second process connects with the
   * same server id.
   */
  probeTimeoutMs: 1_000,
  /** The maximum number of forwarded writes in flight, per peer and direction. */
  forwardsMax: 16_384,
  /**
   * The maximum total size of forwarded writes in flight, per peer and direction. A single write
   * may exceed it.
   */
  forwardBytesMax: 64 * MIB,
  /**
   * How long a forwarded write, a removal or a leadership transfer waits for the leader's reply
   * before its outcome is `unknown`.
   */
  forwardTimeoutMs: 30_000,
  /** Either side aborts a snapshot transfer that makes no progress for this long. */
  snapshotStallMs: 10_000,
  /**
   * How long the sender waits for a snapshot to be installed after the receiver has read all of it.
   */
  snapshotInstallMs: 300_000,
  /** The maximum number of snapshot bytes in one frame. */
  snapshotFrameBytes: 256 * KIB,
  /** How many bytes of a snapshot the receiver buffers before it pauses reading from the socket. */
  snapshotReadAheadBytes: MIB,
};

/**
 * Overrides for the limits of a peer transport. Omitted keys get their default from `PEER_LIMITS`.
 */
export type PeerLimits = Partial<ResolvedPeerLimits>;

/** The limits of a peer transport, with all defaults applied. */
export type ResolvedPeerLimits = Readonly<typeof PEER_LIMITS>;
