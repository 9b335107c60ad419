import { resolveBounded, type BoundedOption } from '../base/bounded-options.js';

const KIB = 1024;
const MIB = 1024 * KIB;
const HOUR_MS = 3_600_000;

/**
 * Limits on the connections to the server's port, each with its default and range. Times are in
 * milliseconds and sizes in bytes, unless the name says otherwise.
 */
export const PORT_LIMITS = {
  /**
   * Maximum number of connections. Peers can still connect beyond it (see `connectionsReserved`).
   */
  connectionsMax: { default: 16_384, min: 1, max: 1_000_000 },
  /** Maximum number of connections from one IP address. */
  connectionsPerAddressMax: { default: 12_288, min: 1, max: 1_000_000 },
  /**
   * Extra connections beyond both limits that only peers may keep open, so that clients cannot lock
   * the cluster's servers out.
   */
  connectionsReserved: { default: 256, min: 0, max: 65_536 },
  /** Time for a new connection to send the first bytes, which identify its protocol. */
  sniffTimeoutMs: { default: 5_000, min: 100, max: 60_000 },
  /** Time to receive all headers of an HTTP/1.1 request. */
  headersTimeoutMs: { default: 10_000, min: 100, max: 600_000 },
  /**
   * Time to receive a whole HTTP/1.1 request, including its body. The response may stream
   * indefinitely. 0 disables the timeout.
   */
  requestTimeoutMs: { default: 60_000, min: 0, max: HOUR_MS },
  /** How long an HTTP/1.1 connection may be idle between requests. */
  keepAliveTimeoutMs: { default: 65_000, min: 100, max: 24 * HOUR_MS },
  /**
   * Maximum size of the headers of one request, for both HTTP/1.1 and HTTP/2. They include the URL
   * of a GET request, in which the longest znode path takes 21 KiB as base64.
   */
  headerBytesMax: { default: 32 * KIB, min: KIB, max: MIB },
  /** Time for a new HTTP/2 connection to send its SETTINGS frame. */
  http2HandshakeTimeoutMs: { default: 5_000, min: 100, max: 60_000 },
  /**
   * An HTTP/2 connection without open streams is closed (GOAWAY) after this time. 0 disables the
   * timeout.
   */
  http2IdleTimeoutMs: { default: HOUR_MS, min: 0, max: 7 * 24 * HOUR_MS },
  /**
   * Interval of pings to HTTP/2 clients. The connection is closed if a ping is still unanswered
   * when the next is due. 0 disables pings.
   */
  http2KeepAliveMs: { default: 0, min: 0, max: HOUR_MS },
  /** Maximum number of concurrent streams on one HTTP/2 connection. */
  http2StreamsMax: { default: 1_024, min: 1, max: 1_000_000 },
  /** Flow-control window of a stream. */
  http2StreamWindowBytes: { default: MIB, min: 65_535, max: 2 ** 31 - 1 },
  /** Flow-control window of a connection. */
  http2ConnectionWindowBytes: { default: 4 * MIB, min: 65_535, max: 2 ** 31 - 1 },
  /**
   * Control frames (PING, SETTINGS) that an HTTP/2 client may send in 10 s. More close the
   * connection with GOAWAY (ENHANCE_YOUR_CALM).
   */
  http2ControlFramesMax: { default: 2_000, min: 10, max: 1_000_000 },
  /**
   * Burst and rate at which a client may reset streams before their response (the rapid reset
   * attack). More close the connection with GOAWAY (ENHANCE_YOUR_CALM).
   */
  http2ResetBurst: { default: 1_000, min: 1, max: 1_000_000 },
  http2ResetsPerSecond: { default: 100, min: 1, max: 1_000_000 },
  /** Number of invalid frames and refused streams after which the connection is closed. */
  http2InvalidFramesMax: { default: 100, min: 1, max: 100_000 },
} as const satisfies Record<string, BoundedOption>;

/** Overrides for `PORT_LIMITS`. A missing key keeps its default. */
export type PortLimits = { readonly [key in keyof typeof PORT_LIMITS]?: number | undefined };

/** The port limits with all defaults filled in. */
export type ResolvedPortLimits = Readonly<Record<keyof typeof PORT_LIMITS, number>>;

/** Throws an `OptionRangeError` that names the option, its value and its range. */
export function resolvePortLimits(given: PortLimits = {}): ResolvedPortLimits {
  return resolveBounded('limits', PORT_LIMITS, given);
}
