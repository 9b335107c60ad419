import { promisify } from 'node:util';
import { deflate, inflate } from 'node:zlib';
import { Code, ConnectError } from '@connectrpc/connect';
import { compressionBrotli, compressionGzip } from '@connectrpc/connect-node';
import type { Compression } from '@connectrpc/connect/protocol';
import { rejected } from '../../base/errors/request-failure.ts';
import { toConnectError } from './connect-error.ts';
import { tooLarge } from './request-decoding-limits.ts';

const compress = promisify(deflate);
const decompress = promisify<Uint8Array, { maxOutputLength: number }, Buffer<ArrayBuffer>>(inflate);

/**
 * The `deflate` message encoding. gRPC's own libraries support it besides identity and gzip, but
 * Connect has no implementation.
 */
const compressionDeflate: Compression = {
  name: 'deflate',
  compress: async (bytes) => new Uint8Array(await compress(bytes)),
  decompress: async (bytes, readMaxBytes) => {
    if (bytes.byteLength === 0) return new Uint8Array(0);
    try {
      return await decompress(bytes, { maxOutputLength: readMaxBytes });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(readMaxBytes);
      throw new ConnectError('decompression failed', Code.InvalidArgument);
    }
  },
};

/** The encodings in which requests may be compressed. */
export const COMPRESSIONS: Compression[] = [compressionGzip, compressionDeflate, compressionBrotli];

type CallSignal = Pick<AbortSignal, 'throwIfAborted'> & { addEventListener(type: 'abort', listener: () => void): void };

const CONCURRENT_MAX = 4;
/** A message that expands by no more than this is not counted, and so is never throttled. */
const FREE_BYTES = 16 * 1024;

/**
 * Decompresses the messages of one caller. A message of some kilobytes can expand to megabytes, and
 * one HTTP/2 connection can send a thousand of them at once. So only a few are decompressed at a
 * time, and the memory that they gain is limited for as long as their calls may hold them.
 */
export class Decompressor {
  readonly #expandedBytesMax: number;
  /** The last task of each lane. A new task waits for the lane that was used longest ago. */
  readonly #lanes: Promise<void>[] = [];
  /** By how many bytes the latest message of each running call has expanded. */
  readonly #expanded = new Map<CallSignal, number>();
  #expandedBytes = 0;

  constructor(expandedBytesMax: number) {
    this.#expandedBytesMax = expandedBytesMax;
  }

  /**
   * Rejects with a `ConnectError` if the message is malformed, expands beyond `bytesMax`, or does
   * not fit beside the caller's other messages.
   *
   * @param call - Must be aborted when the call ends, whatever its outcome.
   */
  run(compression: Compression, bytes: Uint8Array, bytesMax: number, call: CallSignal): Promise<Uint8Array> {
    const previous = this.#lanes.length < CONCURRENT_MAX ? undefined : this.#lanes.shift();
    const result = Promise.resolve(previous).then(async () => {
      call.throwIfAborted();
      const message = await compression.decompress(bytes, bytesMax);
      call.throwIfAborted();
      this.#charge(call, Math.max(0, message.byteLength - bytes.byteLength - FREE_BYTES));
      return message;
    });
    const ignore = (): void => undefined;
    this.#lanes.push(result.then(ignore, ignore));
    return result;
  }

  #charge(call: CallSignal, bytes: number): void {
    const before = this.#expanded.get(call);
    const total = this.#expandedBytes - (before ?? 0) + bytes;
    if (total > this.#expandedBytesMax) throw toConnectError(rejected('THROTTLED'), 0);
    this.#expandedBytes = total;
    this.#expanded.set(call, bytes);
    if (before !== undefined) return;
    call.addEventListener('abort', () => {
      this.#charge(call, 0);
      this.#expanded.delete(call);
    });
  }
}
