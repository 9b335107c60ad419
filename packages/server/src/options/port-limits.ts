const KIB = 1024;
const MIB = 1024 * KIB;

/** The default limits on the connections to the server's port. */
export const PORT_LIMITS = {
  /**
   * Maximum number of connections. Peers can still connect beyond it (see `connectionsReserved`).
   */
  connectionsMax: 16_384,
  /** Maximum number of connections from one IP address. */
  connectionsPerAddressMax: 12_288,
  /**
   * Extra connections beyond both limits that only peers may keep open, so that clients cannot lock
   * the cluster's servers out.
   */
  connectionsReserved: 256,
  /** Time for a new connection to send the first bytes, which identify its protocol. */
  sniffTimeoutMs: 5_000,
  /** Time to receive all headers of an HTTP/1.1 request. */
  headersTimeoutMs: 10_000,
  /**
   * Time to receive a whole HTTP/1.1 request, including its body. The response may stream
   * indefinitely. 0 disables the timeout.
   */
  requestTimeoutMs: 60_000,
  /** How long an HTTP/1.1 connection may be idle between requests. */
  keepAliveTimeoutMs: 65_000,
  /**
   * Maximum size of the headers of one request, for both HTTP/1.1 and HTTP/2. They include the URL
   * of a GET request, in which the longest znode path takes 21 KiB as base64.
   */
  headerBytesMax: 32 * KIB,
  /** Time for a new HTTP/2 connection to send its SETTINGS frame. */
  http2HandshakeTimeoutMs: 5_000,
  /**
   * An HTTP/2 connection without open streams is closed (GOAWAY) after this time. 0 disables the
   * timeout.
   */
  http2IdleTimeoutMs: 3_600_000,
  /** Maximum number of concurrent streams on one HTTP/2 connection. */
  http2StreamsMax: 1_024,
  /** Flow-control window of a stream. */
  http2StreamWindowBytes: MIB,
  /** Flow-control window of a connection. */
  http2ConnectionWindowBytes: 4 * MIB,
  /**
   * Control frames (PING, SETTINGS) that an HTTP/2 client may send in 10 s. More close the
   * connection with GOAWAY (ENHANCE_YOUR_CALM).
   */
  http2ControlFramesMax: 2_000,
  /**
   * Burst and rate at which a client may reset streams before their response (the rapid reset
   * attack). More close the connection with GOAWAY (ENHANCE_YOUR_CALM).
   */
  http2ResetBurst: 1_000,
  http2ResetsPerSecond: 100,
  /** Number of invalid frames and refused streams after which the connection is closed. */
  http2InvalidFramesMax: 100,
};

/** Overrides for `PORT_LIMITS`. A missing key keeps its default. */
export type PortLimits = Partial<ResolvedPortLimits>;

/** The port limits with all defaults filled in. */
export type ResolvedPortLimits = Readonly<typeof PORT_LIMITS>;
