import { promisify } from 'node:util';
import { deflate, inflate } from 'node:zlib';
import { Code, ConnectError } from '@connectrpc/connect';
import type { Compression } from '@connectrpc/connect/protocol';
import { tooLarge } from '../rpc/request-limits.js';

const compress = promisify(deflate);
const decompress = promisify<Uint8Array, { maxOutputLength: number }, Buffer<ArrayBuffer>>(inflate);

/**
 * The `deflate` message encoding. gRPC's own libraries support it besides identity and gzip, but
 * Connect has no implementation.
 */
export const compressionDeflate: Compression = {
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
