import * as c from './change-fields.ts';

/** On average, this many changes of a full history share a bucket. */
const CHANGES_PER_BUCKET = 4;

/**
 * Finds the changes of a path in the change history. Each change is linked to the one before it in
 * the same bucket of path hashes. A lookup adds the changes since the last one, so writes pay
 * nothing for the index.
 */
export class PathIndex {
  readonly #rows: Int32Array;
  /** By bucket: the position of its newest change, or -1. */
  readonly #newest: Float64Array;
  /** By row: the position of the previous change in its bucket, or -1. */
  readonly #previous: Float64Array;
  /** The positions before this one are indexed. */
  #end = 0;

  /** @param rows - The history's ring of rows. */
  constructor(rows: Int32Array) {
    this.#rows = rows;
    this.#previous = new Float64Array(rows.length / c.STRIDE);
    this.#newest = new Float64Array(Math.ceil(this.#previous.length / CHANGES_PER_BUCKET)).fill(-1);
  }

  /**
   * Yields the positions in the bucket of a path hash, newest first. The changes from `first` up to
   * `end` must be final, because the index does not notice a rollback.
   */
  *candidates(pathHash: number, first: number, end: number): Generator<number> {
    this.#add(Math.max(first, this.#end), end);
    const previous = this.#previous;
    for (let at = this.#newest[this.#bucketOf(pathHash)]!; at >= first; at = previous[at % previous.length]!) yield at;
  }

  #add(start: number, end: number): void {
    for (let position = start; position < end; position++) {
      const row = position % this.#previous.length;
      const bucket = this.#bucketOf(this.#rows[row * c.STRIDE + c.PATH_HASH]!);
      this.#previous[row] = this.#newest[bucket]!;
      this.#newest[bucket] = position;
    }
    this.#end = end;
  }

  #bucketOf(pathHash: number): number {
    return (pathHash >>> 1) % this.#newest.length;
  }
}
