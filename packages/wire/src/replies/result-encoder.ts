import { ByteWriter } from '../encoding/byte-writer.ts';
import { writeResult } from './result-codec.ts';
import type { Result } from './results.ts';

const BUFFER_BYTES = 1 << 16;
/** Up to here a buffer takes one more result without growing, of those that are usual. */
const FULL_BYTES = BUFFER_BYTES - (1 << 10);

/**
 * Encodes consecutive results into shared 64 KiB buffers, which costs a tenth as much as one buffer
 * per result. Returned bytes are never overwritten, but holding a result keeps its whole buffer
 * alive.
 */
export class ResultEncoder {
  #writer = new ByteWriter(BUFFER_BYTES);

  /** Returns the same bytes as `encodeResult`, as a view of a shared buffer. */
  encode(result: Result): Uint8Array {
    if (this.#writer.length > FULL_BYTES) this.#writer = new ByteWriter(BUFFER_BYTES);
    const writer = this.#writer;
    const start = writer.length;
    writeResult(result, writer);
    return writer.bytes.subarray(start, writer.length);
  }
}
