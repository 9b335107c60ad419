import { KEY_BITS } from './history-index-keys.ts';

const OFFSET_BITS = 32 - KEY_BITS;
export const SEGMENT_CHANGES_MAX = 1 << OFFSET_BITS;
const BUCKETS = 2_048;

/**
 * A hash table from keys to the positions of up to `SEGMENT_CHANGES_MAX` consecutive changes. It
 * uses typed arrays, because a `Map` of arrays takes longer to fill than the changes take to read.
 * A full segment takes 16 to 196 KiB, depending on the depth of the paths.
 */
export class IndexSegment {
  /** The position of the next change to index. Increment it after adding that change's keys. */
  end: number;
  readonly #start: number;
  /** An entry has a key in its high bits, and the change's offset from `#start` below. */
  #entries = new Int32Array(BUCKETS);
  /** Each bucket is a linked list, newest first. A link is an entry's index plus 1, or 0. */
  readonly #heads = new Uint16Array(BUCKETS);
  #links = new Uint16Array(BUCKETS);
  #count = 0;

  constructor(start: number) {
    this.#start = start;
    this.end = start;
  }

  /** Adds a key of the change at `end`. Links of 16 bits allow 63 keys per change. */
  add(key: number): void {
    if (this.#count === this.#entries.length) this.#grow();
    this.#entries[this.#count] = (key << OFFSET_BITS) | (this.end - this.#start);
    this.#links[this.#count] = this.#heads[key % BUCKETS]!;
    this.#count += 1;
    this.#heads[key % BUCKETS] = this.#count;
  }

  /** The positions of the changes with these keys, in descending order and once for each key. */
  find(keys: readonly number[]): number[] {
    const hits: number[] = [];
    for (const key of keys) {
      for (let link = this.#heads[key % BUCKETS]!; link > 0; link = this.#links[link - 1]!) {
        const entry = this.#entries[link - 1]!;
        if (entry >>> OFFSET_BITS === key) hits.push(this.#start + (entry & (SEGMENT_CHANGES_MAX - 1)));
      }
    }
    return hits.sort((a, b) => b - a);
  }

  #grow(): void {
    const entries = new Int32Array(2 * this.#count);
    const links = new Uint16Array(2 * this.#count);
    entries.set(this.#entries);
    links.set(this.#links);
    this.#entries = entries;
    this.#links = links;
  }
}
