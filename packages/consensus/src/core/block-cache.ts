import { assert, ConsensusFault } from './assert.ts';
import { chainFault, endOf, endsAfter, follows, weightOf, type Block } from './block.ts';
import type { HistoryResult } from './core-io.ts';
import { compareZxid, formatZxid, sameZxid, type Zxid } from './zxid.ts';

/**
 * An in-memory cache of the newest blocks of the log. It holds every block that is not yet durable
 * or committed, and as many older blocks as fit, so that the leader can serve slightly lagging
 * learners without reading the disk. Blocks are only appended, and never leave a gap.
 */
export class BlockCache {
  #blocks: (Block | undefined)[] = [];
  #head = 0;
  #bytes = 0;
  #base: Zxid;
  #last: Zxid;

  /** @param last - The last zxid of the log on disk. */
  constructor(last: Zxid) {
    this.#base = last;
    this.#last = last;
  }

  /** The blocks after this zxid are in memory. Earlier blocks are not. */
  get base(): Zxid {
    return this.#base;
  }

  /** The last zxid of the log. */
  get last(): Zxid {
    return this.#last;
  }

  append(block: Block): void {
    const fault = chainFault(block, this.#last);
    // `assert` would build the error message for every block, even when there is no fault.
    if (fault !== undefined) {
      throw new ConsensusFault(`block ${formatZxid(endOf(block))} cannot follow ${formatZxid(this.#last)}: ${fault}`);
    }
    this.#blocks.push(block);
    this.#bytes += weightOf(block);
    this.#last = endOf(block);
  }

  /**
   * Drops the blocks that end after `zxid`. If `zxid` is before the first cached block, the cache
   * becomes empty and the log ends at `zxid`.
   */
  truncateTo(zxid: Zxid): void {
    if (compareZxid(zxid, this.#base) < 0) {
      this.reset(zxid);
      return;
    }
    while (this.#blocks.length > this.#head && endsAfter(this.#blocks[this.#blocks.length - 1]!, zxid)) {
      this.#bytes -= weightOf(this.#blocks.pop()!);
    }
    const tail = this.#blocks.length > this.#head ? endOf(this.#blocks[this.#blocks.length - 1]!) : this.#base;
    assert(sameZxid(tail, zxid), `cannot truncate the log at ${formatZxid(zxid)}: no block ends there`);
    this.#last = tail;
  }

  /** Empties the cache, and sets the end of the log to `zxid`. */
  reset(zxid: Zxid): void {
    this.#blocks = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#base = zxid;
    this.#last = zxid;
  }

  /**
   * Returns the blocks that follow the zxid `after`: up to about `maxBytes`, but at least one block
   * if any exists. Returns `gone` if those blocks are no longer in memory.
   */
  read(after: Zxid, maxBytes: number): HistoryResult {
    if (compareZxid(after, this.#base) < 0) return { kind: 'gone' };
    const start = this.#indexAfter(after);
    const before = start > this.#head ? endOf(this.#blocks[start - 1]!) : this.#base;
    if (!sameZxid(before, after)) return { kind: 'diverged', at: before };
    return { kind: 'blocks', blocks: this.#take(start, maxBytes) };
  }

  /** Returns the total size of the cached blocks after `zxid`, in bytes. */
  bytesAfter(zxid: Zxid): number {
    let bytes = 0;
    for (let i = this.#blocks.length - 1; i >= this.#head && endsAfter(this.#blocks[i]!, zxid); i--) {
      bytes += weightOf(this.#blocks[i]!);
    }
    return bytes;
  }

  /**
   * Evicts the oldest blocks until at most `keepBytes` are cached, but no block that ends after
   * `upTo`.
   */
  evict(upTo: Zxid, keepBytes: number): void {
    while (this.#bytes > keepBytes && this.#head < this.#blocks.length) {
      const block = this.#blocks[this.#head]!;
      if (endsAfter(block, upTo)) break;
      this.#base = endOf(block);
      this.#bytes -= weightOf(block);
      // Clear the slot, so that the block can be garbage-collected before the array is compacted.
      this.#blocks[this.#head++] = undefined;
    }
    if (this.#head > 1024 && this.#head * 2 > this.#blocks.length) {
      this.#blocks = this.#blocks.slice(this.#head);
      this.#head = 0;
    }
  }

  #take(start: number, maxBytes: number): Block[] {
    const blocks: Block[] = [];
    let bytes = 0;
    for (let i = start; i < this.#blocks.length; i++) {
      const block = this.#blocks[i]!;
      bytes += weightOf(block);
      if (blocks.length > 0 && bytes > maxBytes) break;
      blocks.push(block);
    }
    return blocks;
  }

  /** Returns the index of the first block that ends after `zxid`, by binary search. */
  #indexAfter(zxid: Zxid): number {
    let low = this.#head;
    let high = this.#blocks.length;
    // Most reads are for the newest block, and a search would touch old ones that no CPU cache has.
    if (low < high && follows(this.#blocks[high - 1]!, zxid)) return high - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (endsAfter(this.#blocks[middle]!, zxid)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
