/**
 * Buffer limits of one client stream. A single message, reply or event batch is always accepted,
 * even if it exceeds the limit on its own.
 */
export interface StreamLimits {
  /** The server stops reading the stream when this many operations, or bytes, are in progress. */
  readonly operationsMax: number;
  readonly operationBytesMax: number;
  /** The stream stops producing replies while more than this many bytes of them are unsent. */
  readonly replyBytesMax: number;
  /** Limit on unsent watch events. Beyond it, watches catch up later from the change history. */
  readonly eventBytesMax: number;
}

/** The production limits. Simulations use smaller ones, so that little data reaches them. */
export const STREAM_LIMITS: StreamLimits = {
  operationsMax: 8_192,
  operationBytesMax: 4 * 1024 * 1024,
  replyBytesMax: 1024 * 1024,
  eventBytesMax: 256 * 1024,
};
