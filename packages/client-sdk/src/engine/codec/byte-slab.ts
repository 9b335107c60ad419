const SLAB_BYTES = 65_536;
/** Larger copies get their own buffer, because a slab stays in memory as long as any copy in it. */
const COPY_BYTES_MAX = 4_096;

/**
 * Makes short-lived copies in shared slabs. Allocating a separate buffer for a small copy costs
 * several times as much as the copying.
 */
export class ByteSlab {
  #slab = new Uint8Array(0);
  #at = 0;

  /** Returns a copy that is never overwritten. */
  copy(bytes: Uint8Array): Uint8Array {
    const { byteLength } = bytes;
    if (byteLength > COPY_BYTES_MAX) return new Uint8Array(bytes);
    if (this.#at + byteLength > this.#slab.byteLength) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#at = 0;
    }
    const start = this.#at;
    this.#slab.set(bytes, start);
    this.#at = start + byteLength;
    return this.#slab.subarray(start, this.#at);
  }
}
