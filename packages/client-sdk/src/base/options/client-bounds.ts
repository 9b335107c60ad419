/**
 * Buffer limits of a client that are not exposed as options. A single write or event is always
 * accepted, even if it exceeds the limit.
 */
export interface ClientBounds {
  /**
   * The maximum bytes of unanswered writes on a session stream. This is less than the server's
   * read-ahead per stream (4 MiB), so a ping that follows the writes is answered promptly even by a
   * busy server. It also keeps the backlog of many busy clients on the clients, where a missed
   * deadline has the outcome `rejected` and not `unknown`.
   */
  readonly streamBytesInFlightMax: number;
  /** The maximum bytes of events buffered for a watch's consumer before the watch is paused. */
  readonly watchBytesMax: number;
}

/**
 * The default limits. Simulations use smaller ones, so that little data is enough to reach them.
 */
export const CLIENT_BOUNDS: ClientBounds = {
  streamBytesInFlightMax: 2_097_152,
  watchBytesMax: 16_777_216,
};
