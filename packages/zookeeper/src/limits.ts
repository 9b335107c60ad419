const MIB = 1_048_576;

/** The limits of the front end. Tests and simulations lower them. */
export interface FrontEndLimits {
  /** The time from accepting a connection until its session is attached. */
  readonly connectTimeoutMs: number;
  /**
   * A connection is not read while this many of its requests, or their bytes, await a response.
   * The number must stay below `repliesPerClientMax` of the state machine.
   */
  readonly requestsMax: number;
  readonly requestBytesMax: number;
  /**
   * The same for waiting scans, which are reads whose cost depends on the number of znodes. It
   * keeps a long pipeline of them from reaching `barrierMsMax`.
   */
  readonly scansMax: number;
  /** After running reads for this long, a connection lets the event loop handle other work. */
  readonly readSliceMs: number;
  /** A connection is closed if ordering barriers make it run reads for this long in one turn. */
  readonly barrierMsMax: number;
  /**
   * New writes of a connection wait until there are this many, or as many as it has in flight. The
   * Java client sends each request in its own packet, and each batch can cost the cluster a block
   * with its messages and disk writes. 0 submits every write at once.
   */
  readonly batchWritesMin: number;
  /** A connection is not read while this many bytes of its responses and events are unsent. */
  readonly unsentBytesPause: number;
  /** A connection is closed above this many unsent bytes. */
  readonly unsentBytesMax: number;
  /** The same for its unsent bytes and waiting requests together. */
  readonly bufferedBytesMax: number;
  /** Up to this many events are copied to a connection at once, instead of keeping their log. */
  readonly copiedEventsMax: number;
  /** The watch events that a connection sends before other connections have their turn. */
  readonly sliceEventsMax: number;
  /** The same for a connection that sends ahead of its turn, after a confirmed heartbeat. */
  readonly heartbeatEventsMax: number;
  /** The connections that may send the events of a lock ahead of the delivery queue in one turn. */
  readonly overtakesMax: number;
  /** The watches that fire in one turn of the event loop. */
  readonly turnWatchesMax: number;
  /** The requests that a connection reads ahead to find pings, while its events fill the output. */
  readonly readAheadBytesMax: number;
  /** The size limit of a list of names, and of a multiRead response. */
  readonly responseBytesMax: number;
  /** The number of paths that a connection may watch. The server's memory budget limits all. */
  readonly watchesMax: number;
  /**
   * The size limit of a request that restores watches. Some clients send all their watches in one
   * request after a reconnect, and would reconnect forever if it were refused.
   */
  readonly setWatchesBytesMax: number;
  /** The auth IDs that one connection can add with auth requests. At most 16. */
  readonly authIdsMax: number;
  /** How often timeouts are checked. */
  readonly tickMs: number;
  /** How long a closed connection may take to send its last bytes. */
  readonly lingerMs: number;
}

/** The production limits. */
export const DEFAULT_FRONT_END_LIMITS: FrontEndLimits = {
  connectTimeoutMs: 10_000,
  requestsMax: 2_048,
  requestBytesMax: 4 * MIB,
  scansMax: 32,
  readSliceMs: 10,
  barrierMsMax: 200,
  batchWritesMin: 16,
  unsentBytesPause: MIB / 2,
  unsentBytesMax: 64 * MIB,
  bufferedBytesMax: 256 * MIB,
  copiedEventsMax: 8,
  sliceEventsMax: 16_384,
  heartbeatEventsMax: 64,
  overtakesMax: 64,
  turnWatchesMax: 16_384,
  readAheadBytesMax: 65_536,
  responseBytesMax: 16 * MIB,
  watchesMax: 1_000_000,
  setWatchesBytesMax: 16 * MIB,
  authIdsMax: 16,
  tickMs: 50,
  lingerMs: 1_000,
};
