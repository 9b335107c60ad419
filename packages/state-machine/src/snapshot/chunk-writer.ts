import type { ArenaQueue } from '../store/snapshot-value-queue.ts';
import { WordHasher } from '../store/hash.ts';
import { copyBytes } from '../store/node-table.ts';
import { CHUNK_BYTES_MAX, FRAME_BYTES } from './snapshot-format.ts';

/** The maximum number of chunk buffers to keep for reuse. A 1 MiB value fills four at once. */
const SPARE_MAX = 8;

/**
 * Splits a stream of bytes into checksummed chunks. A chunk's buffer is reused after the next
 * `take`.
 */
export class ChunkWriter {
  readonly #hasher = new WordHasher();
  /** The finished chunks that precede those in `#sealed`. */
  readonly #backlog: ArenaQueue;
  readonly #sealed: Uint8Array[] = [];
  #backlogChunks = 0;
  /**
   * The buffer of the chunk that was taken last. Earlier buffers are kept in `#spare` for reuse.
   */
  #given: ArrayBuffer | undefined;
  readonly #spare: ArrayBuffer[] = [];
  #buffer = new ArrayBuffer(CHUNK_BYTES_MAX);
  #bytes = new Uint8Array(this.#buffer);
  #length = FRAME_BYTES;

  constructor(backlog: ArenaQueue) {
    this.#backlog = backlog;
  }

  /** True if a complete chunk of the snapshot is buffered, and can be returned to the caller. */
  get hasChunk(): boolean {
    return this.#backlogChunks > 0 || this.#sealed.length > 0;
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
    this.#buffer = this.#newBuffer();
    this.#bytes = new Uint8Array(this.#buffer);
    this.#length = FRAME_BYTES;
  }

  /**
   * Moves the finished chunks to the backlog if they have piled up. They must all be full. It may
   * move any record of the backlog's arena.
   */
  spill(): void {
    if (this.#sealed.length < SPARE_MAX) return;
    for (const chunk of this.#sealed.splice(0)) {
      this.#backlog.push(chunk);
      this.#backlogChunks++;
      this.#recycle(chunk.buffer as ArrayBuffer);
    }
  }

  /**
   * Removes and returns the oldest finished chunk, which must exist. It is valid until the next
   * call.
   */
  take(): Uint8Array {
    if (this.#given !== undefined) this.#recycle(this.#given);
    const chunk = this.#backlogChunks > 0 ? this.#takeFromBacklog() : this.#sealed.shift()!;
    this.#given = chunk.buffer as ArrayBuffer;
    return chunk;
  }

  #takeFromBacklog(): Uint8Array {
    const chunk = new Uint8Array(this.#newBuffer());
    this.#backlog.shift(chunk);
    this.#backlogChunks--;
    return chunk;
  }

  #newBuffer(): ArrayBuffer {
    return this.#spare.pop() ?? new ArrayBuffer(CHUNK_BYTES_MAX);
  }

  #recycle(buffer: ArrayBuffer): void {
    if (this.#spare.length < SPARE_MAX) this.#spare.push(buffer);
  }
}
