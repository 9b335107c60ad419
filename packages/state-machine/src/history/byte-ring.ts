import { assert } from '../assert.js';

/**
 * A ring of bytes. A *mark* is how much was written until then, modulo 2^32: what was written from a mark on stands until `size` bytes in all came after it.
 */
export class ByteRing {
  readonly size: number;
  readonly bytes: Uint8Array;
  #offset = 0;
  #mark = 0;

  /** @param size - At most 2^30, so that marks tell what is older. Memory is taken as it is first used. */
  constructor(size: number) {
    assert(size >= 1 && size <= 2 ** 30, 'the size of a ring buffer must be from 1 to 2^30 bytes');
    this.size = size;
    this.bytes = new Uint8Array(size);
  }

  /** Where the next bytes go, unless they do not fit before the ring's end. */
  get offset(): number {
    return this.#offset;
  }

  get mark(): number {
    return this.#mark;
  }

  /** Bytes written since a mark, with what stays empty at the ring's end. */
  since(mark: number): number {
    return (this.#mark - mark) >>> 0;
  }

  /** Takes the place of the next bytes, in one piece, at most `size`: the offset of the first. */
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

  /** Gives back what was taken since the ring had this offset and mark. */
  goBack(offset: number, mark: number): void {
    this.#offset = offset;
    this.#mark = mark;
  }
}
