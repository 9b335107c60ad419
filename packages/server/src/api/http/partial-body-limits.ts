import { FRAME_HEAD_BYTES } from '@zkl/wire';
import { toConnectError } from '../rpc/connect-error.ts';
import { rejected } from '../../base/errors/request-failure.ts';
import type { PartialRequest, PartialRequestRefusal, PartialRequests, Uploads } from '../rpc/partial-requests.ts';

/**
 * Wraps a request body for Connect, and charges the incomplete request (or, in a stream, the
 * incomplete message) to the limits on partial requests. The iterator throws THROTTLED or
 * REQUEST_TIMEOUT when a limit is exceeded.
 */
export async function* limitedBody(
  body: AsyncIterable<Uint8Array>,
  partialRequests: PartialRequests,
  isStream: boolean,
  uploads?: Uploads,
): AsyncGenerator<Uint8Array, void> {
  const iterator = body[Symbol.asyncIterator]();
  let refusal: Error | undefined;
  let reject: (error: Error) => void = () => undefined;
  const onRefused = (why: PartialRequestRefusal): void => {
    refusal = toConnectError(rejected(why), 0);
    reject(refusal);
  };
  const next = (): Promise<IteratorResult<Uint8Array>> =>
    new Promise((resolve, fail) => {
      reject = fail;
      if (refusal === undefined) iterator.next().then(resolve, fail);
      else fail(refusal);
    });
  const partial = new PartialMessage();
  // A stream may be idle between messages indefinitely, so it is tracked only within a message.
  let partialRequest: PartialRequest | undefined = isStream ? undefined : partialRequests.begin(onRefused, uploads);
  let bytes = 0;
  try {
    for (;;) {
      const step = await next();
      if (step.done === true) return;
      const { value } = step;
      bytes = isStream ? partial.after(value) : bytes + value.byteLength;
      if (bytes > 0) (partialRequest ??= partialRequests.begin(onRefused, uploads)).hold(bytes);
      else {
        partialRequest?.end();
        partialRequest = undefined;
      }
      yield value;
    }
  } finally {
    partialRequest?.end();
    iterator.return?.().catch(() => undefined);
  }
}

/**
 * Follows the length prefixes of a stream to find how much of an incomplete message has arrived.
 */
class PartialMessage {
  readonly #prefix = Buffer.alloc(FRAME_HEAD_BYTES);
  #held = 0;
  #left = 0;

  /**
   * Consumes a chunk. Returns the bytes received of the incomplete message, or 0 at a message
   * boundary.
   */
  after(chunk: Uint8Array): number {
    for (let at = 0; at < chunk.byteLength;) {
      if (this.#held < FRAME_HEAD_BYTES) {
        this.#prefix[this.#held] = chunk[at] ?? 0;
        this.#held += 1;
        at += 1;
        if (this.#held === FRAME_HEAD_BYTES) this.#left = this.#prefix.readUInt32BE(1);
      } else {
        const part = Math.min(this.#left, chunk.byteLength - at);
        this.#held += part;
        this.#left -= part;
        at += part;
      }
      if (this.#held >= FRAME_HEAD_BYTES && this.#left === 0) this.#held = 0;
    }
    return this.#held;
  }
}
