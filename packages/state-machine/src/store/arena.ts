import { assert } from '../assert.js';
import { makeSlab, type Slab, SlabPool } from './slab-pool.js';

/**
 * The address of an arena record: slab number << 17 | offset in units of 8 bytes, as a uint32
 * stored in an int32. It changes when compaction moves the record, and the owner is then notified.
 */
export type ArenaRef = number;

const UNIT_BITS = 17;
const UNIT_MASK = (1 << UNIT_BITS) - 1;
const SLABS_MAX = 1 << (32 - UNIT_BITS);

const SLAB_BYTES = 1 << 20;
const FIRST_SLAB_BYTES = 1 << 14;
/** A record larger than this fraction of a slab gets a slab of its own, instead of sharing one. */
const SHARED_RECORD_SHARE_MAX = 1 / 4;
/** The maximum number of empty slabs below the pool's size to keep for reuse. */
const SPARE_SLABS_MAX = 8;

/** Each record starts with its owner and its total length in bytes, including this header. */
const RECORD_HEADER_BYTES = 8;
const DEAD = -1;

/**
 * Compaction starts when freed records take this fraction of the used space, and DEAD_SLABS_MIN.
 */
const DEAD_SHARE_MAX = 0.2;
const DEAD_SLABS_MIN = 2;
/**
 * The bytes to compact for each byte allocated or freed, which is enough to hold DEAD_SHARE_MAX.
 */
const COMPACTION_PACE = 5;
const COMPACTION_STEP_BYTES = 1 << 13;

/**
 * An allocator for variable-length records outside the JavaScript heap. Records are appended to 1
 * MiB slabs, aligned to 8 bytes. Freed space is reclaimed when its slab is empty or is compacted.
 * Compaction copies live records to the newest slab, a few kilobytes per write, so it never pauses.
 *
 * `allocate` and `free` may move any record, so no view of a slab may be kept across them.
 */
export class Arena {
  readonly #slabs: (Slab | undefined)[] = [];
  readonly #freeNumbers: number[] = [];
  readonly #spares: Slab[] = [];
  readonly #slabBytes: number;
  readonly #pool: SlabPool;
  readonly #onMove: (owner: number, to: ArenaRef) => void;
  #head = -1;
  #usedBytes = 0;
  #liveBytes = 0;
  #capacityBytes = 0;
  #victim = -1;
  #victimAt = 0;
  #owedBytes = 0;

  /**
   * @param onMove - Called with the new address when compaction moves an owner's record.
   * @param slabBytes - A multiple of 8. The default is also the maximum; tests use less.
   */
  constructor(onMove: (owner: number, to: ArenaRef) => void, slabBytes = SLAB_BYTES) {
    const isValid = slabBytes > 0 && slabBytes <= SLAB_BYTES && slabBytes % 8 === 0;
    assert(isValid, 'the size of a slab must be a multiple of 8 bytes, up to 1 MiB');
    this.#onMove = onMove;
    this.#slabBytes = slabBytes;
    this.#pool = new SlabPool(slabBytes, (from, to) => (this.#slabs[this.#slabs.indexOf(from)] = to));
  }

  /** The total bytes of all records that have not been freed, including their headers. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** The total size of all slabs, in bytes. */
  get capacityBytes(): number {
    return this.#capacityBytes;
  }

  slab(ref: ArenaRef): Slab {
    return this.#slabs[ref >>> UNIT_BITS]!;
  }

  /** Returns the offset of a record's content within its slab. It is a multiple of 8. */
  offset(ref: ArenaRef): number {
    return ((ref & UNIT_MASK) << 3) + RECORD_HEADER_BYTES;
  }

  /** Returns the number of content bytes that a record can hold. */
  capacity(ref: ArenaRef): number {
    return this.slab(ref).words[((ref & UNIT_MASK) << 1) + 1]! - RECORD_HEADER_BYTES;
  }

  /** Reads a record's first word, to prefetch the record into the CPU cache. */
  peek(ref: ArenaRef): number {
    return this.slab(ref).words[this.offset(ref) >> 2]!;
  }

  /** Allocates an uninitialized record of `contentBytes`. `owner` must not be negative. */
  allocate(owner: number, contentBytes: number): ArenaRef {
    const bytes = (contentBytes + RECORD_HEADER_BYTES + 7) & ~7;
    const ref = this.#place(owner, bytes);
    this.#accrueCompaction(bytes);
    return ref;
  }

  free(ref: ArenaRef): void {
    const number = ref >>> UNIT_BITS;
    const slab = this.#slabs[number]!;
    const at = (ref & UNIT_MASK) << 1;
    const bytes = slab.words[at + 1]!;
    assert(slab.words[at] !== DEAD, 'a record was freed twice');
    slab.words[at] = DEAD;
    slab.live -= bytes;
    this.#liveBytes -= bytes;
    if (slab.live === 0) this.#emptied(number, slab);
    this.#accrueCompaction(bytes);
  }

  #place(owner: number, bytes: number): ArenaRef {
    let number = this.#head;
    let slab = number < 0 ? undefined : this.#slabs[number];
    if (slab === undefined || slab.used + bytes > slab.bytes.length) {
      number = this.#open(bytes);
      slab = this.#slabs[number]!;
    }
    const offset = slab.used;
    slab.words[offset >> 2] = owner;
    slab.words[(offset >> 2) + 1] = bytes;
    slab.used += bytes;
    slab.live += bytes;
    this.#usedBytes += bytes;
    this.#liveBytes += bytes;
    return (number << UNIT_BITS) | (offset >> 3);
  }

  /**
   * Adds a slab with space for `bytes`. Later records go there too, unless it is for one large
   * record.
   */
  #open(bytes: number): number {
    const large = bytes > this.#slabBytes * SHARED_RECORD_SHARE_MAX;
    const number = this.#freeNumbers.pop() ?? this.#slabs.length;
    assert(number < SLABS_MAX, 'the arena is full');
    // Slab sizes grow with the arena, so that a small state uses little memory.
    const size = large ? bytes : Math.max(FIRST_SLAB_BYTES, this.#capacityBytes, bytes);
    const spare = large ? undefined : this.#takeSpare(bytes);
    const slab = spare ?? (large || size < this.#slabBytes ? makeSlab(size) : this.#pool.take());
    this.#slabs[number] = slab;
    this.#capacityBytes += slab.bytes.length;
    if (!large) this.#replaceHead(number);
    return number;
  }

  /**
   * Only the head may be empty. Any other empty slab would have no share of live bytes to compare,
   * and compaction could then choose the slab of the large record that is being allocated.
   */
  #replaceHead(number: number): void {
    const previous = this.#head;
    this.#head = number;
    const slab = previous < 0 ? undefined : this.#slabs[previous];
    // An empty slab of the pool is never too small, so this does not make the pool move slabs.
    if (slab?.live === 0) this.#emptied(previous, slab);
  }

  #takeSpare(bytes: number): Slab | undefined {
    const spare = this.#spares.pop();
    return spare !== undefined && spare.bytes.length >= bytes ? spare : undefined;
  }

  #emptied(number: number, slab: Slab): void {
    if (number === this.#victim) this.#victim = -1;
    this.#usedBytes -= slab.used;
    slab.used = 0;
    if (number === this.#head) return;
    this.#slabs[number] = undefined;
    this.#freeNumbers.push(number);
    this.#capacityBytes -= slab.bytes.length;
    if (slab.bytes.length >= this.#slabBytes) this.#pool.release(slab);
    else if (this.#spares.length < SPARE_SLABS_MAX) this.#spares.push(slab);
  }

  #accrueCompaction(bytes: number): void {
    const dead = this.#usedBytes - this.#liveBytes;
    if (this.#victim < 0 && (dead < DEAD_SLABS_MIN * this.#slabBytes || dead < this.#usedBytes * DEAD_SHARE_MAX))
      return;
    this.#owedBytes += bytes * COMPACTION_PACE;
    if (this.#owedBytes < COMPACTION_STEP_BYTES) return;
    const budget = Math.min(this.#owedBytes, 4 * COMPACTION_STEP_BYTES);
    this.#owedBytes = 0;
    this.#compact(budget);
  }

  /** Moves live records out of the emptiest slab, scanning about `budget` bytes of it. */
  #compact(budget: number): void {
    if (this.#victim < 0) this.#chooseVictim();
    if (this.#victim < 0) return;
    const number = this.#victim;
    const slab = this.#slabs[number]!;
    const stop = Math.min(slab.used, this.#victimAt + budget);
    while (this.#victimAt < stop) {
      const at = this.#victimAt;
      const owner = slab.words[at >> 2]!;
      const bytes = slab.words[(at >> 2) + 1]!;
      this.#victimAt += bytes;
      if (owner !== DEAD) this.#move(slab, at, owner, bytes);
    }
    if (slab.live === 0) this.#emptied(number, slab);
  }

  #move(from: Slab, at: number, owner: number, bytes: number): void {
    const ref = this.#place(owner, bytes);
    const to = this.slab(ref);
    const start = (at + RECORD_HEADER_BYTES) >> 2;
    to.words.set(from.words.subarray(start, (at + bytes) >> 2), this.offset(ref) >> 2);
    from.words[at >> 2] = DEAD;
    from.live -= bytes;
    this.#liveBytes -= bytes;
    this.#onMove(owner, ref);
  }

  #chooseVictim(): void {
    let least = 1 - DEAD_SHARE_MAX / 2;
    for (let number = 0; number < this.#slabs.length; number++) {
      const slab = this.#slabs[number];
      if (slab === undefined || number === this.#head) continue;
      const share = slab.live / slab.used;
      if (share >= least) continue;
      least = share;
      this.#victim = number;
    }
    this.#victimAt = 0;
  }
}
