/** The slabs of one region. At 32 MiB, glibc maps a buffer on its own instead of using its heap. */
const REGION_SLABS = 32;
/** The free slabs that remain after a region is returned, to absorb small fluctuations. */
const SPARE_SLABS = 8;
/** The most slabs that one release copies, which takes less than a millisecond. */
const MOVES_MAX = 4;

/** Memory for arena records. */
export interface Slab {
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  /** The bytes at the start of the slab that are occupied by records, live or freed. */
  used: number;
  /** How many bytes of this buffer belong to records that have not been freed. */
  live: number;
  /** Records start at multiples of 2 ** unitShift bytes. */
  unitShift: number;
}

interface Region {
  /** Undefined for the first region, whose slabs are allocated singly and never returned. */
  readonly buffer: ArrayBuffer | undefined;
  readonly taken: Set<Slab>;
  readonly free: Slab[];
}

/**
 * Provides slabs of one size, and returns their memory to the operating system when many are free.
 *
 * Separately allocated slabs lie between other buffers in malloc's heap, which then cannot shrink.
 * So all but the first few are parts of large buffers, called regions. A region is returned after
 * its remaining slabs have been copied to others, which changes no record's address. The next
 * full garbage collection then unmaps it.
 *
 * The trade-off is that deleting scattered data copies some slabs.
 */
export class SlabPool {
  readonly #slabBytes: number;
  readonly #regions: Region[] = [{ buffer: undefined, taken: new Set(), free: [] }];
  readonly #regionOf = new Map<Slab, Region>();
  readonly #onMove: (from: Slab, to: Slab) => void;

  /** @param onMove - Called when `release` replaces another slab with a copy. */
  constructor(slabBytes: number, onMove: (from: Slab, to: Slab) => void) {
    this.#onMove = onMove;
    this.#slabBytes = slabBytes;
  }

  /** The size of all slabs, taken or free. */
  get capacityBytes(): number {
    return this.#regions.length * REGION_SLABS * this.#slabBytes;
  }

  /** Returns an empty slab, whose bytes may not be zero. */
  take(): Slab {
    return this.#takeFrom(this.#regions.find(hasSpace) ?? this.#addRegion());
  }

  /** Takes back an empty slab. One that is not from this pool is left to the garbage collector. */
  release(slab: Slab): void {
    const region = this.#regionOf.get(slab);
    if (region === undefined) return;
    this.#putBack(slab, region);
    if (this.#regionOf.size + SPARE_SLABS <= (this.#regions.length - 1) * REGION_SLABS) this.#shrink();
  }

  #addRegion(): Region {
    const region: Region = { buffer: new ArrayBuffer(REGION_SLABS * this.#slabBytes), taken: new Set(), free: [] };
    this.#regions.push(region);
    return region;
  }

  /** Prefers a slab used before, because the untouched part of a region takes no memory. */
  #takeFrom(region: Region): Slab {
    const { buffer, taken, free } = region;
    const size = this.#slabBytes;
    const slab = free.pop() ?? (buffer === undefined ? makeSlab(size) : makeSlab(size, buffer, taken.size * size));
    taken.add(slab);
    this.#regionOf.set(slab, region);
    return slab;
  }

  #putBack(slab: Slab, region: Region): void {
    slab.used = slab.live = 0;
    this.#regionOf.delete(slab);
    region.taken.delete(slab);
    region.free.push(slab);
  }

  /** Moves a few slabs out of the emptiest region, and returns the region once it has none. */
  #shrink(): void {
    const emptiest = this.#regions.slice(1).reduce((a, b) => (a.taken.size < b.taken.size ? a : b));
    for (const slab of [...emptiest.taken].slice(0, MOVES_MAX)) this.#move(slab, emptiest);
    if (emptiest.taken.size === 0) this.#regions.splice(this.#regions.indexOf(emptiest), 1);
  }

  #move(slab: Slab, from: Region): void {
    const to = this.#regions.find((region) => region !== from && hasSpace(region))!;
    const copy = this.#takeFrom(to);
    copy.bytes.set(slab.bytes.subarray(0, slab.used));
    copy.used = slab.used;
    copy.live = slab.live;
    this.#putBack(slab, from);
    this.#onMove(slab, copy);
  }
}

/** Creates an empty slab of `size` bytes, by default in a buffer of its own. */
export function makeSlab(size: number, buffer = new ArrayBuffer(size), offset = 0): Slab {
  const bytes = new Uint8Array(buffer, offset, size);
  return { bytes, words: new Int32Array(buffer, offset, size >> 2), used: 0, live: 0, unitShift: 3 };
}

function hasSpace(region: Region): boolean {
  return region.taken.size < REGION_SLABS;
}
