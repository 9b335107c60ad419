import { CommandReader, KIND_DELETE, KIND_PUT, KIND_SET, PathScanner, type Name } from '@zkl/wire';
import { KIND_PUT_WITH_TTL } from '@zkl/wire/internal';
import type { ColumnStore } from './store/column-store.ts';
import { endOfWrite } from './committed-block.ts';
import { NO_SLOT } from './store/slot-hash-index.ts';

/**
 * The number of writes to prefetch at a time: more than the cache misses that a CPU can overlap,
 * but few enough that the data is still cached when it is needed.
 */
export const LOOKAHEAD_WRITES = 32;
/** A tree with fewer znodes fits into the CPU cache, so prefetching would only add work. */
const ZNODES_MIN = 1 << 14;
/** Prefetching znodes into the CPU cache is not worthwhile for a block with fewer writes. */
const WRITES_MIN = 4;

/**
 * Prefetches into the CPU cache the memory that the next writes of a block will need, without
 * changing the state. Finding a znode takes three dependent reads: the index, the row and the
 * record. In a large tree each is a cache miss, which is a third of the cost of a write. Doing
 * these reads for many writes together lets the CPU overlap the misses.
 */
export class Prefetcher {
  /**
   * A value derived from the prefetched memory, so that the JIT compiler cannot remove the reads.
   */
  seen = 0;
  readonly #store: ColumnStore;
  readonly #znodesMin: number;
  readonly #scanner: PathScanner;
  readonly #reader = new CommandReader();
  readonly #name: Name = { bytes: new Uint8Array(0), start: 0, end: 0, hash: 0 };
  readonly #hashes = new Int32Array(LOOKAHEAD_WRITES);
  #parent = NO_SLOT;

  /** @param znodesMin - Prefetching is skipped while the tree has fewer znodes than this. */
  constructor(store: ColumnStore, seed: number, znodesMin = ZNODES_MIN) {
    this.#store = store;
    this.#znodesMin = znodesMin;
    this.#scanner = new PathScanner(seed);
  }

  /** Prefetches for up to LOOKAHEAD_WRITES of the `count` writes at offset `start` of a payload. */
  look(payload: Uint8Array, start: number, count: number): void {
    if (count < WRITES_MIN || this.#store.count < this.#znodesMin) return;
    const reader = this.#reader;
    const writes = Math.min(count, LOOKAHEAD_WRITES);
    let found = 0;
    for (let i = 0, at = start; i < writes; i++) {
      const end = endOfWrite(payload, at);
      if (end < 0 || !reader.read(payload, at + 4, end)) break;
      const { kind } = reader;
      const findsZnode = kind === KIND_SET || kind === KIND_PUT || kind === KIND_PUT_WITH_TTL || kind === KIND_DELETE;
      if (findsZnode && this.#findParent(reader)) {
        this.#hashes[found++] = this.#store.indexHash(this.#parent, this.#name);
      }
      at = end;
    }
    this.seen = this.#store.touch(this.#hashes, found);
  }

  /**
   * Looks up the parent of a write's znode, which is usually cached already. A parent that an
   * earlier write of the block creates is not found.
   */
  #findParent({ bytes, pathStart, pathEnd }: CommandReader): boolean {
    const scanner = this.#scanner;
    if (!scanner.scan(bytes, pathStart, pathEnd, false) || scanner.count === 0) return false;
    const last = scanner.count - 1;
    let parent = this.#store.root;
    for (let i = 0; i < last && parent !== NO_SLOT; i++) {
      scanner.component(i, bytes, this.#name);
      parent = this.#store.child(parent, this.#name);
    }
    scanner.component(last, bytes, this.#name);
    this.#parent = parent;
    return parent !== NO_SLOT;
  }
}
