import { ZnodesDiscarded } from '../assert.ts';

/** A chunk has 2^CHUNK_BITS rows. A table grows by adding a chunk, so it never pauses to copy. */
const CHUNK_BITS = 12;
const ROWS_PER_CHUNK = 1 << CHUNK_BITS;

/**
 * A growable table of int32 rows outside the JavaScript heap. A row is identified by its slot
 * number. Freed slots are reused, the last freed first, and field 0 of a free row links to the next
 * one.
 */
export class Rows {
  readonly stride: number;
  readonly #chunks: Int32Array[] = [];
  #end = 0;
  /** The first table row that is free for reuse, as its index + 1, or 0 if there is none. */
  #free = 0;
  #freeCount = 0;

  constructor(stride: number) {
    this.stride = stride;
  }

  /**
   * One past the highest index ever used in this table, which is where a scan of all its rows ends.
   */
  get end(): number {
    return this.#end;
  }

  /** The number of rows of this table that are in use. */
  get count(): number {
    return this.#end - this.#freeCount;
  }

  /**
   * Returns the typed array that holds a table row. The row's fields start at the index `at(slot)`.
   */
  chunk(slot: number): Int32Array {
    return this.#chunks[slot >>> CHUNK_BITS] ?? this.#failRead();
  }

  at(slot: number): number {
    return (slot & (ROWS_PER_CHUNK - 1)) * this.stride;
  }

  get(slot: number, field: number): number {
    return (this.#chunks[slot >>> CHUNK_BITS] ?? this.#failRead())[
      (slot & (ROWS_PER_CHUNK - 1)) * this.stride + field
    ]!;
  }

  set(slot: number, field: number, value: number): void {
    this.#chunks[slot >>> CHUNK_BITS]![(slot & (ROWS_PER_CHUNK - 1)) * this.stride + field] = value;
  }

  /**
   * Allocates a table row and returns its index (slot). A reused row still holds its old values.
   */
  allocate(): number {
    if (this.#free !== 0) {
      const slot = this.#free - 1;
      this.#free = this.get(slot, 0);
      this.#freeCount--;
      return slot;
    }
    const slot = this.#end;
    this.reserve(slot);
    this.#end = slot + 1;
    return slot;
  }

  free(slot: number): void {
    this.set(slot, 0, this.#free);
    this.#free = slot + 1;
    this.#freeCount++;
  }

  /**
   * Allocates zeroed storage up to `slot` without marking table rows as used, so that a snapshot
   * can be restored in any order.
   */
  reserve(slot: number): void {
    while (this.#chunks.length <= slot >>> CHUNK_BITS) {
      this.#chunks.push(new Int32Array(ROWS_PER_CHUNK * this.stride));
    }
  }

  /**
   * Rebuilds the table's free list after a snapshot's rows were restored into the slots below
   * `end`.
   */
  adopt(end: number, isUsed: (slot: number) => boolean): void {
    if (end > 0) this.reserve(end - 1);
    this.#end = end;
    for (let slot = end - 1; slot >= 0; slot--) {
      if (!isUsed(slot)) this.free(slot);
    }
  }

  /** Frees all rows. `end` and `count` keep their values, and reading a row throws. */
  discard(): void {
    this.#chunks.length = 0;
  }

  failIfDiscarded(): void {
    if (this.#chunks.length === 0 && this.#end > 0) throw new ZnodesDiscarded();
  }

  #failRead(): never {
    this.failIfDiscarded();
    throw new RangeError('a table row was read before it was allocated');
  }
}
