const MIB = 1_048_576;

const DEFAULTS = {
  /** The time from accepting a connection until its session is attached. */
  connectTimeoutMs: 10_000,
  /**
   * A connection is not read while this many of its requests, or their bytes, await a response.
   * The number must stay below `repliesPerClientMax` of the state machine.
   */
  requestsMax: 2_048,
  requestBytesMax: 4 * MIB,
  /**
   * The same for waiting scans, which are reads whose cost depends on the number of znodes. It
   * keeps a long pipeline of them from reaching `barrierMsMax`.
   */
  scansMax: 32,
  /** After running reads for this long, a connection lets the event loop handle other work. */
  readSliceMs: 10,
  /** A connection is closed if ordering barriers make it run reads for this long in one turn. */
  barrierMsMax: 200,
  /**
   * New writes of a connection wait until there are this many, or as many as it has in flight. The
   * Java client sends each request in its own packet, and each batch can cost the cluster a block
   * with its messages and disk writes. 0 submits every write at once.
   */
  batchWritesMin: 16,
  /** A connection is not read while this many bytes of its responses and events are unsent. */
  unsentBytesPause: MIB / 2,
  /** A connection is closed above this many unsent bytes. */
  unsentBytesMax: 64 * MIB,
  /** The same for its unsent bytes and waiting requests together. */
  bufferedBytesMax: 256 * MIB,
  /** Up to this many events are copied to a connection at once, instead of keeping their log. */
  copiedEventsMax: 8,
  /** The watch events that a connection sends before other connections have their turn. */
  sliceEventsMax: 16_384,
  /** The same for a connection that sends ahead of its turn, after a confirmed heartbeat. */
  heartbeatEventsMax: 64,
  /** The connections that may send the events of a lock ahead of the delivery queue in one turn. */
  overtakesMax: 64,
  /** The watches that fire in one turn of the event loop. */
  turnWatchesMax: 16_384,
  /** The requests that a connection reads ahead to find pings, while its events fill the output. */
  readAheadBytesMax: 65_536,
  /** The size limit of a list of names, and of a multiRead response. */
  responseBytesMax: 16 * MIB,
  /** The number of paths that a connection may watch. The server's memory budget limits all. */
  watchesMax: 1_000_000,
  /**
   * The size limit of a request that restores watches. Some clients send all their watches in one
   * request after a reconnect, and would reconnect forever if it were refused.
   */
  setWatchesBytesMax: 16 * MIB,
  /** The auth IDs that one connection can add with auth requests. At most 16. */
  authIdsMax: 16,
  /** How often timeouts are checked. */
  tickMs: 50,
  /** How long a closed connection may take to send its last bytes. */
  lingerMs: 1_000,
};

/** The limits of the front end. Tests and simulations lower them. */
export type FrontEndLimits = Readonly<typeof DEFAULTS>;

/** The production limits. */
export const DEFAULT_FRONT_END_LIMITS: FrontEndLimits = DEFAULTS;
