import { assert } from '../assert.ts';
import { makeSlab, type Slab, SlabPool } from './arena-slab-pool.ts';

/**
 * The address of an arena record: slab number << 17 | offset in the slab's units, as a uint32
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

/**
 * Many large records would waste the ends of slabs or, in buffers of their own, leave gaps in
 * malloc's heap that larger ones do not fit into. So they share *wide* slabs, which are this many
 * times larger and have larger units. The trade-off is that compaction must copy those records.
 */
const WIDE_FACTOR = 32;
const WIDE_UNIT_SHIFT = 8;
/** The sizes of a large record, as multiples of an ordinary slab. */
const LARGE_SLABS_MIN = 1 / 32;
const LARGE_SLABS_MAX = 4;
/** How many wide slabs the large records must be able to fill, to start and to keep using them. */
const WIDE_START_SLABS = 2;
const WIDE_STOP_SLABS = 1;

/** Each record starts with its owner and its total length in bytes, including this header. */
const RECORD_HEADER_BYTES = 8;
const DEAD = -1;

/**
 * Compaction starts when freed records take a fifth of the used space, and DEAD_SLABS_MIN. Beyond
 * DEAD_SLABS_MANY, a tenth is enough: that costs twice the copying, but such an arena may be most
 * of the server's memory.
 */
const DEAD_SHARE_MAX = 0.2;
const DEAD_SHARE_MIN = 0.1;
const DEAD_SLABS_MIN = 2;
const DEAD_SLABS_MANY = 32;
/** The bytes to compact for each byte allocated, which reclaims at least that byte. */
const ALLOCATE_PACE = 1 / DEAD_SHARE_MIN;
/** Freeing needs no memory, and one write can free a whole subtree, so it compacts less. */
const FREE_PACE = 3;
const COMPACTION_STEP_BYTES = 1 << 13;

/**
 * An allocator for variable-length records outside the JavaScript heap. Records are appended to 1
 * MiB slabs, aligned to 8 bytes. Freed space is reclaimed when its slab is empty or is compacted.
 * Compaction copies live records to the newest slab, in proportion to the size of each write.
 *
 * `allocate` and `free` may move any record, so no view of a slab may be kept across them.
 */
export class Arena {
  readonly #slabs: (Slab | undefined)[] = [];
  readonly #freeNumbers: number[] = [];
  readonly #spares: Slab[] = [];
  readonly #slabBytes: number;
  readonly #largeBytesMin: number;
  readonly #pool: SlabPool;
  readonly #onMove: (owner: number, to: ArenaRef) => void;
  #head = -1;
  #wideHead = -1;
  #wideSpare: Slab | undefined;
  #largeBytes = 0;
  #usesWideSlabs = false;
  #deadBytes = 0;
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
    this.#largeBytesMin = Math.max(Math.floor(slabBytes * LARGE_SLABS_MIN), 1 << WIDE_UNIT_SHIFT);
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
    return ((ref & UNIT_MASK) << this.slab(ref).unitShift) + RECORD_HEADER_BYTES;
  }

  /** Returns the number of content bytes that a record can hold. */
  capacity(ref: ArenaRef): number {
    return this.slab(ref).words[(this.offset(ref) >> 2) - 1]! - RECORD_HEADER_BYTES;
  }

  /** Reads a record's first word, to prefetch the record into the CPU cache. */
  peek(ref: ArenaRef): number {
    return this.slab(ref).words[this.offset(ref) >> 2]!;
  }

  /** Allocates an uninitialized record of `contentBytes`. `owner` must not be negative. */
  allocate(owner: number, contentBytes: number): ArenaRef {
    const bytes = (contentBytes + RECORD_HEADER_BYTES + 7) & ~7;
    // First, because the owner could not follow a move of a record whose address it lacks.
    this.#accrueCompaction(bytes * ALLOCATE_PACE);
    if (this.#isLarge(bytes)) this.#countLarge(bytes);
    return this.#place(owner, bytes);
  }

  free(ref: ArenaRef): void {
    const number = ref >>> UNIT_BITS;
    const slab = this.#slabs[number]!;
    const bytes = this.#markDead(slab, (ref & UNIT_MASK) << slab.unitShift);
    if (slab.live === 0) this.#emptied(number, slab);
    if (this.#isLarge(bytes)) this.#countLarge(-bytes);
    this.#accrueCompaction(bytes * FREE_PACE);
  }

  /** Returns the length of the record. */
  #markDead(slab: Slab, at: number): number {
    const bytes = slab.words[(at >> 2) + 1]!;
    assert(slab.words[at >> 2] !== DEAD, 'a record was freed twice');
    slab.words[at >> 2] = DEAD;
    const span = spanOf(bytes, slab);
    slab.live -= span;
    this.#deadBytes += span;
    this.#liveBytes -= bytes;
    return bytes;
  }

  #isLarge(bytes: number): boolean {
    return bytes > this.#largeBytesMin && bytes <= this.#slabBytes * LARGE_SLABS_MAX;
  }

  #countLarge(bytes: number): void {
    this.#largeBytes += bytes;
    const wideSlabs = this.#largeBytes / (WIDE_FACTOR * this.#slabBytes);
    if (wideSlabs > WIDE_START_SLABS) this.#usesWideSlabs = true;
    if (wideSlabs > WIDE_STOP_SLABS) return;
    this.#usesWideSlabs = false;
    this.#wideSpare = undefined;
    if (this.#wideHead < 0) return;
    // Count the rest of the slab as freed, or one lasting record could keep all of it in memory.
    const slab = this.#slabs[this.#wideHead]!;
    this.#deadBytes += slab.bytes.length - slab.used;
    slab.used = slab.bytes.length;
    this.#wideHead = -1;
  }

  #place(owner: number, bytes: number): ArenaRef {
    const isWide = this.#usesWideSlabs && this.#isLarge(bytes);
    let number = isWide ? this.#wideHead : this.#head;
    let slab = number < 0 ? undefined : this.#slabs[number];
    if (slab === undefined || slab.used + bytes > slab.bytes.length) {
      number = isWide ? this.#openWide() : this.#open(bytes);
      slab = this.#slabs[number]!;
    }
    const offset = slab.used;
    slab.words[offset >> 2] = owner;
    slab.words[(offset >> 2) + 1] = bytes;
    const span = spanOf(bytes, slab);
    slab.used += span;
    slab.live += span;
    this.#liveBytes += bytes;
    return (number << UNIT_BITS) | (offset >> slab.unitShift);
  }

  /**
   * Adds a slab with space for `bytes`. Later records go there too, unless it is for one large
   * record.
   */
  #open(bytes: number): number {
    const large = bytes > this.#slabBytes * SHARED_RECORD_SHARE_MAX;
    // Slab sizes grow with the arena, so that a small state uses little memory.
    const size = large ? bytes : Math.max(FIRST_SLAB_BYTES, this.#capacityBytes, bytes);
    const spare = large ? undefined : this.#takeSpare(bytes);
    const number = this.#add(spare ?? (large || size < this.#slabBytes ? makeSlab(size) : this.#pool.take()));
    if (!large) this.#replaceHead(number);
    return number;
  }

  #openWide(): number {
    const slab = this.#wideSpare ?? makeSlab(WIDE_FACTOR * this.#slabBytes);
    slab.unitShift = WIDE_UNIT_SHIFT;
    this.#wideSpare = undefined;
    this.#wideHead = this.#add(slab);
    return this.#wideHead;
  }

  #add(slab: Slab): number {
    const number = this.#freeNumbers.pop() ?? this.#slabs.length;
    assert(number < SLABS_MAX, 'the arena is full');
    this.#slabs[number] = slab;
    this.#capacityBytes += slab.bytes.length;
    return number;
  }

  /** Only the head may be empty. Any other would have no share of live bytes to compare. */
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
    if (number === this.#wideHead) this.#wideHead = -1;
    this.#deadBytes -= slab.used;
    slab.used = 0;
    if (number === this.#head) return;
    this.#slabs[number] = undefined;
    this.#freeNumbers.push(number);
    this.#capacityBytes -= slab.bytes.length;
    if (slab.unitShift === WIDE_UNIT_SHIFT) this.#wideSpare = this.#usesWideSlabs ? slab : undefined;
    else if (slab.bytes.length >= this.#slabBytes) this.#pool.release(slab);
    else if (this.#spares.length < SPARE_SLABS_MAX) this.#spares.push(slab);
  }

  #accrueCompaction(bytes: number): void {
    if (this.#victim < 0 && !this.#isCompactionDue()) return;
    this.#owedBytes += bytes;
    if (this.#owedBytes < COMPACTION_STEP_BYTES) return;
    while (this.#owedBytes > 0) {
      if (this.#victim < 0 && this.#isCompactionDue()) this.#chooseVictim();
      if (this.#victim < 0) this.#owedBytes = 0;
      else this.#compact();
    }
  }

  #isCompactionDue(): boolean {
    if (this.#deadBytes < DEAD_SLABS_MIN * this.#slabBytes) return false;
    // The slabs that still receive records cannot be compacted.
    const dead = this.#deadBytes - this.#deadBytesOf(this.#head) - this.#deadBytesOf(this.#wideHead);
    const share = dead < DEAD_SLABS_MANY * this.#slabBytes ? DEAD_SHARE_MAX : DEAD_SHARE_MIN;
    return dead >= (dead + this.#liveBytes) * share;
  }

  #deadBytesOf(number: number): number {
    return number < 0 ? 0 : this.#slabs[number]!.used - this.#slabs[number]!.live;
  }

  /** Moves live records out of the victim, until it is empty or nothing more is owed. */
  #compact(): void {
    const number = this.#victim;
    const slab = this.#slabs[number]!;
    while (this.#owedBytes > 0 && slab.live > 0) {
      const at = this.#victimAt;
      const owner = slab.words[at >> 2]!;
      const bytes = slab.words[(at >> 2) + 1]!;
      this.#victimAt += spanOf(bytes, slab);
      this.#owedBytes -= bytes;
      if (owner !== DEAD) this.#move(slab, at, owner);
    }
    if (slab.live === 0) this.#emptied(number, slab);
  }

  #move(from: Slab, at: number, owner: number): void {
    const bytes = this.#markDead(from, at);
    const ref = this.#place(owner, bytes);
    const start = (at + RECORD_HEADER_BYTES) >> 2;
    this.slab(ref).words.set(from.words.subarray(start, (at + bytes) >> 2), this.offset(ref) >> 2);
    this.#onMove(owner, ref);
  }

  /** Chooses the emptiest slab. */
  #chooseVictim(): void {
    let least = 1;
    for (let number = 0; number < this.#slabs.length; number++) {
      const slab = this.#slabs[number];
      if (slab === undefined || number === this.#head || number === this.#wideHead) continue;
      const share = slab.live / slab.used;
      if (share >= least) continue;
      least = share;
      this.#victim = number;
    }
    this.#victimAt = 0;
  }
}

/** The space that a record of this length takes in a slab: a whole number of its units. */
function spanOf(bytes: number, { unitShift }: Slab): number {
  return (((bytes - 1) >> unitShift) + 1) << unitShift;
}
