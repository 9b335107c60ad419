import { WordHasher } from '../store/hash.js';
import { copyBytes } from '../store/node-table.js';
import { CHUNK_BYTES_MAX, FRAME_BYTES } from './snapshot-format.js';

/** The maximum number of chunk buffers to keep for reuse. A 1 MiB value fills four at once. */
const SPARE_MAX = 8;

/**
 * Splits a stream of bytes into checksummed chunks. A chunk's buffer is reused after the next
 * `take`.
 */
export class ChunkWriter {
  readonly #hasher = new WordHasher();
  readonly #sealed: Uint8Array[] = [];
  #taken = 0;
  /**
   * The buffer of the chunk that was taken last. Earlier buffers are kept in `#spare` for reuse.
   */
  #given: ArrayBuffer | undefined;
  readonly #spare: ArrayBuffer[] = [];
  #buffer = new ArrayBuffer(CHUNK_BYTES_MAX);
  #bytes = new Uint8Array(this.#buffer);
  #length = FRAME_BYTES;

  /** True if a complete chunk of the snapshot is buffered, and can be returned to the caller. */
  get hasChunk(): boolean {
    return this.#taken < this.#sealed.length;
  }

  write(bytes: Uint8Array, start: number, length: number): void {
    let at = start;
    const end = start + length;
    while (at < end) {
      const room = Math.min(end - at, CHUNK_BYTES_MAX - this.#length);
      copyBytes(bytes, at, room, this.#bytes, this.#length);
      this.#length += room;
      at += room;
      if (this.#length === CHUNK_BYTES_MAX) this.seal();
    }
  }

  /** Finishes the current chunk, even if it is not full. */
  seal(): void {
    const body = this.#length - FRAME_BYTES;
    const view = new DataView(this.#buffer);
    // Zero the padding, because the checksum covers whole words.
    this.#bytes.fill(0, this.#length, (this.#length + 3) & ~3);
    this.#hasher.hash(new Int32Array(this.#buffer), FRAME_BYTES >> 2, (body + 3) >> 2, body, 0, 0);
    view.setUint32(0, body, true);
    view.setInt32(4, this.#hasher.a, true);
    this.#sealed.push(this.#bytes.subarray(0, this.#length));
    this.#buffer = this.#spare.pop() ?? new ArrayBuffer(CHUNK_BYTES_MAX);
    this.#bytes = new Uint8Array(this.#buffer);
    this.#length = FRAME_BYTES;
  }

  /**
   * Removes and returns the oldest finished chunk, which must exist. It is valid until the next
   * call.
   */
  take(): Uint8Array {
    const chunk = this.#sealed[this.#taken++]!;
    if (this.#given !== undefined && this.#spare.length < SPARE_MAX) this.#spare.push(this.#given);
    this.#given = chunk.buffer as ArrayBuffer;
    if (this.#taken === this.#sealed.length) {
      this.#sealed.length = 0;
      this.#taken = 0;
    } else if (this.#taken >= 64) {
      this.#sealed.splice(0, this.#taken);
      this.#taken = 0;
    }
    return chunk;
  }
}
