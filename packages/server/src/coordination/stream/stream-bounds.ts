/** What may wait in one session stream, at most. Of each kind one message, reply or batch always has room. */
export interface StreamBounds {
  /** Operations that are under way, and their bytes: beyond it the stream is not read. */
  readonly operationsMax: number;
  readonly operationBytesMax: number;
  /** Bytes of replies that wait for the next step: beyond it none is made. */
  readonly replyBytesMax: number;
  /** Bytes of events that wait for the next step: what is more keeps its place in the history. */
  readonly eventBytesMax: number;
}

/** Those of a server. Simulations draw others, so that little data meets them. */
export const STREAM_BOUNDS: StreamBounds = {
  operationsMax: 8_192,
  operationBytesMax: 4 * 1024 * 1024,
  replyBytesMax: 1024 * 1024,
  eventBytesMax: 256 * 1024,
};
