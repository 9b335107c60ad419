import { assert } from '../assert.ts';

/** Maps the offset of some bytes before a ring grew to their offset afterwards. */
export type Relocation = (offset: number) => number;

/**
 * A ring buffer of bytes. A *mark* is the total number of bytes written so far, modulo 2^32. The
 * data written at a mark stays valid until `size` bytes have been written since that mark.
 *
 * The change history grows it only as far as its changes need. The trade-off is that growing moves
 * the oldest bytes. It never shrinks.
 */
export class ByteRing {
  readonly bytes: Uint8Array;
  #size = 1;
  #offset = 0;
  #mark = 0;
  #hasWrapped = false;

  /**
   * @param sizeMax - At most 2^30, so that marks can be compared despite wrapping. The operating
   *   system commits the memory on first use.
   */
  constructor(sizeMax: number) {
    assert(sizeMax >= 1 && sizeMax <= 2 ** 30, 'the size of a ring buffer must be from 1 to 2^30 bytes');
    this.bytes = new Uint8Array(sizeMax);
  }

  /** The part of `bytes` that is in use. The rest has never been touched, and takes no memory. */
  get size(): number {
    return this.#size;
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
    const rest = this.#size - this.#offset;
    if (length > rest) {
      this.#mark = (this.#mark + rest) | 0;
      this.#offset = 0;
      this.#hasWrapped = true;
    }
    const from = this.#offset;
    this.#offset = from + length;
    this.#mark = (this.#mark + length) | 0;
    return from;
  }

  /**
   * Enlarges the ring. The oldest bytes move, so that all keep their distance from the newest.
   * Returns the function that corrects an earlier offset, unless nothing has moved.
   */
  grow(size: number): Relocation | undefined {
    const from = this.#offset;
    const end = this.#size;
    this.#size = size;
    if (!this.#hasWrapped) return undefined;
    this.bytes.copyWithin(from + size - end, from, end);
    return (offset) => (offset >= from ? offset + size - end : offset);
  }

  /** Frees everything allocated in the ring buffer since this mark, for a rollback. */
  rewind(mark: number): void {
    this.#offset -= this.since(mark);
    while (this.#offset < 0) this.#offset += this.#size;
    this.#mark = mark;
  }
}
