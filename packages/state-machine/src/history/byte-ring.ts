import { assert } from '../assert.js';

/**
 * A ring buffer of bytes. A *mark* is the total number of bytes written so far, modulo 2^32. The
 * data written at a mark stays valid until `size` bytes have been written since that mark.
 */
export class ByteRing {
  readonly size: number;
  readonly bytes: Uint8Array;
  #offset = 0;
  #mark = 0;

  /**
   * @param size - At most 2^30, so that marks can be compared despite wrapping. The operating
   *   system commits the memory on first use.
   */
  constructor(size: number) {
    assert(size >= 1 && size <= 2 ** 30, 'the size of a ring buffer must be from 1 to 2^30 bytes');
    this.size = size;
    this.bytes = new Uint8Array(size);
  }

  /** The offset for the next allocation, unless it has to wrap around to the start. */
  get offset(): number {
    return this.#offset;
  }

  get mark(): number {
    return this.#mark;
  }

  /** Returns the bytes written since a mark, including space skipped at the end of the buffer. */
  since(mark: number): number {
    return (this.#mark - mark) >>> 0;
  }

  /** Allocates `length` contiguous bytes, at most `size`, and returns their offset. */
  take(length: number): number {
    const rest = this.size - this.#offset;
    if (length > rest) {
      this.#mark = (this.#mark + rest) | 0;
      this.#offset = 0;
    }
    const from = this.#offset;
    this.#offset = from + length;
    this.#mark = (this.#mark + length) | 0;
    return from;
  }

  /** Frees everything allocated in the ring buffer since this position, for a rollback. */
  rewind(offset: number, mark: number): void {
    this.#offset = offset;
    this.#mark = mark;
  }
}
