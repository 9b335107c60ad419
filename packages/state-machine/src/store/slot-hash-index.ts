/** Means "not found". `first` and `next` return it when no further slot has the hash. */
export const NO_SLOT = -1;

const SHARD_BITS = 8;
const SHARDS = 1 << SHARD_BITS;
const FIRST_CAPACITY = 8;

/**
 * A hash index from 32-bit hashes to slots. The caller compares the actual keys. It uses open
 * addressing with linear probing, and each entry is the hash and the slot + 1. The top bits of the
 * hash select a shard that grows independently, so a resize at a million entries moves only about
 * 4,000.
 */
export class SlotIndex {
  readonly #shards: (Int32Array | undefined)[] = new Array<Int32Array | undefined>(SHARDS).fill(undefined);
  readonly #counts = new Int32Array(SHARDS);
  #probeShard: Int32Array | undefined;
  #probeHash = 0;
  #probeAt = 0;

  /** Returns the first slot with this hash. `next` returns the others, in no particular order. */
  first(hash: number): number {
    const shard = this.#shards[hash >>> (32 - SHARD_BITS)];
    if (shard === undefined) return NO_SLOT;
    this.#probeShard = shard;
    this.#probeHash = hash;
    this.#probeAt = (hash << 1) & (shard.length - 1);
    return this.next();
  }

  next(): number {
    const shard = this.#probeShard!;
    const hash = this.#probeHash;
    const mask = shard.length - 1;
    let at = this.#probeAt;
    for (;;) {
      const entry = shard[at + 1]!;
      if (entry === 0) return NO_SLOT;
      const found = shard[at] === hash;
      at = (at + 2) & mask;
      if (found) {
        this.#probeAt = at;
        return entry - 1;
      }
    }
  }

  /**
   * Returns the slot in the hash's first bucket without checking the hash, or NO_SLOT. For
   * prefetching.
   */
  peek(hash: number): number {
    const shard = this.#shards[hash >>> (32 - SHARD_BITS)];
    return shard === undefined ? NO_SLOT : shard[((hash << 1) & (shard.length - 1)) + 1]! - 1;
  }

  /**
   * Adds the index of a table row to this hash index under `hash`. It must not be in the index yet.
   */
  add(hash: number, slot: number): void {
    const number = hash >>> (32 - SHARD_BITS);
    let shard = this.#shards[number];
    if (shard === undefined) {
      shard = new Int32Array(FIRST_CAPACITY * 2);
      this.#shards[number] = shard;
    }
    const count = this.#counts[number]! + 1;
    this.#counts[number] = count;
    // Grow this shard of the hash table when it is three quarters full.
    if (count * 8 > shard.length * 3) {
      shard = grown(shard);
      this.#shards[number] = shard;
    }
    place(shard, hash, slot + 1);
  }

  /**
   * Removes a slot, which must be in the index. Later entries shift back, so no tombstone is
   * needed.
   */
  remove(hash: number, slot: number): void {
    const number = hash >>> (32 - SHARD_BITS);
    const shard = this.#shards[number]!;
    const mask = shard.length - 1;
    let hole = (hash << 1) & mask;
    while (shard[hole + 1] !== slot + 1) hole = (hole + 2) & mask;
    for (let at = (hole + 2) & mask; shard[at + 1] !== 0; at = (at + 2) & mask) {
      const home = (shard[at]! << 1) & mask;
      // An entry may move into the hole unless its home bucket is after the hole, allowing for
      // wraparound.
      if (((at - home) & mask) >= ((at - hole) & mask)) {
        shard[hole] = shard[at]!;
        shard[hole + 1] = shard[at + 1]!;
        hole = at;
      }
    }
    shard[hole] = 0;
    shard[hole + 1] = 0;
    this.#counts[number] = this.#counts[number]! - 1;
  }

  clear(): void {
    this.#shards.fill(undefined);
    this.#counts.fill(0);
    this.#probeShard = undefined;
  }
}

function place(shard: Int32Array, hash: number, entry: number): void {
  const mask = shard.length - 1;
  let at = (hash << 1) & mask;
  while (shard[at + 1] !== 0) at = (at + 2) & mask;
  shard[at] = hash;
  shard[at + 1] = entry;
}

function grown(shard: Int32Array): Int32Array {
  const larger = new Int32Array(shard.length * 2);
  for (let at = 0; at < shard.length; at += 2) {
    if (shard[at + 1] !== 0) place(larger, shard[at]!, shard[at + 1]!);
  }
  return larger;
}
