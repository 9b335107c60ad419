import { compressionBrotli, compressionGzip } from '@connectrpc/connect-node';
import type { Compression } from '@connectrpc/connect/protocol';
import { compressionDeflate } from './deflate.js';

/** The encodings in which requests may be compressed. */
export const COMPRESSIONS: readonly Compression[] = [compressionGzip, compressionDeflate, compressionBrotli];

const CONCURRENT_MAX = 4;

/**
 * Decompresses a few messages at a time. A message of some kilobytes can expand to megabytes, and
 * one HTTP/2 connection can send a thousand of them at once.
 */
export class Decompressor {
  /** The last task of each lane. A new task waits for the lane that was used longest ago. */
  readonly #lanes: Promise<void>[] = [];

  /** Rejects with a `ConnectError` if the message is malformed or expands beyond `bytesMax`. */
  run(compression: Compression, bytes: Uint8Array, bytesMax: number, signal: AbortSignal): Promise<Uint8Array> {
    const previous = this.#lanes.length < CONCURRENT_MAX ? undefined : this.#lanes.shift();
    const result = Promise.resolve(previous).then(() => {
      signal.throwIfAborted();
      return compression.decompress(bytes, bytesMax);
    });
    const ignore = (): void => undefined;
    this.#lanes.push(result.then(ignore, ignore));
    return result;
  }
}
