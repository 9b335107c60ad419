import { OperationReader } from '@zkl/wire';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';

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

/**
 * Maximum number of operations in one client message, in addition to `watchesPerStreamMax`, because
 * a browser sends all its watches at once. An operation takes at least two bytes, so the SDK's
 * batches of 128 KiB always fit.
 */
export const MESSAGE_OPERATIONS_MAX = 65_536;

/**
 * A client whose session ends with its connection assumes that the session is alive for this many
 * election timeouts after a disconnect. Most leader changes take less.
 */
export const ELECTIONS_SURVIVED = 4;
/** A new stream is closed if the client does not send its hello within this time. */
export const HELLO_WAIT_MS = 10_000;
/** Delay before a message is retried that did not fit the server's limit on requests in flight. */
export const ADMISSION_RETRY_MS = 5;
/** What a client can still send to a stream that has stopped reading: HTTP/2's window. */
export const UNREAD_INPUT_BYTES = 1024 * 1024;

const reader = new OperationReader();

/** Rejects a message with too many operations, which are counted without allocating anything. */
export function operationsFailure(bytes: Uint8Array, watchesMax: number): Failure | undefined {
  const max = MESSAGE_OPERATIONS_MAX + watchesMax;
  if (bytes.byteLength <= 2 * max) return undefined;
  reader.reset(bytes);
  for (let count = 0; count <= max; count++) if (!reader.next()) return undefined;
  return rejected('MESSAGE_TOO_LARGE', {
    message: `The message has more than ${max} operations, and none was executed. Send fewer at a time.`,
  });
}

/**
 * The memory that the queued operations of a message take in addition to its bytes. The first 16
 * are covered by the limit on the number of requests in flight.
 */
export function queuedBytes(operations: number): number {
  return Math.max(0, operations - 16) * 512;
}

/** The production limits. Simulations use smaller ones, so that little data reaches them. */
export const STREAM_LIMITS: StreamLimits = {
  operationsMax: 8_192,
  operationBytesMax: 4 * 1024 * 1024,
  replyBytesMax: 512 * 1024,
  eventBytesMax: 256 * 1024,
};
