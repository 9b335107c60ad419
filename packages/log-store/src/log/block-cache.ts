import { endOf, endsAfter, follows, prevOf, sameZxid, type Block, type LogRead, type Zxid } from '@zkl/consensus';
import { invariant } from '../base/errors.ts';
import { RECORD_HEADER_BYTES } from '../base/format.ts';
import { firstIndex } from './log-index.ts';

/** The estimated memory that a cached block takes in addition to its payload. */
const BLOCK_OVERHEAD_BYTES = 256;

/**
 * A `LogRead` without the case `gone`, because the cache does not know what was purged from disk.
 */
type CacheRead = Exclude<LogRead, { readonly kind: 'gone' }>;

/**
 * A size-limited cache of the newest blocks, which serves almost all reads by followers and
 * replays.
 */
export class BlockCache {
  readonly #maxBytes: number;
  /**
   * The entries before `#head` are evicted. The array is compacted only occasionally, for speed.
   */
  #blocks: (Block | undefined)[] = [];
  #head = 0;
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  push(block: Block): void {
    const last = this.#blocks.at(-1);
    invariant(
      last === undefined || this.#head === this.#blocks.length || follows(block, endOf(last)),
      'an appended block would leave a gap in the cache',
    );
    this.#blocks.push(block);
    this.#bytes += weightOf(block);
    while (this.#bytes > this.#maxBytes && this.#head < this.#blocks.length) {
      this.#bytes -= weightOf(this.#blocks[this.#head] as Block);
      this.#blocks[this.#head++] = undefined;
    }
    if (this.#head > 1024 && this.#head * 2 > this.#blocks.length) this.#compact();
  }

  truncate(to: Zxid): void {
    while (this.#blocks.length > this.#head && endsAfter(this.#blocks.at(-1) as Block, to)) {
      this.#bytes -= weightOf(this.#blocks.pop() as Block);
    }
  }

  clear(): void {
    this.#blocks = [];
    this.#head = 0;
    this.#bytes = 0;
  }

  /**
   * Returns the blocks after the zxid `after` (at least one, up to about `maxBytes`), or the zxid
   * at which the log diverges from it. Returns undefined if the cache cannot answer.
   */
  read(after: Zxid, maxBytes: number): CacheRead | undefined {
    const low = firstIndex(this.#blocks, (block) => block !== undefined && endsAfter(block, after));
    const first = this.#blocks[low];
    if (first === undefined) return undefined;
    if (!sameZxid(prevOf(first), after)) return low > this.#head ? { kind: 'diverged', at: prevOf(first) } : undefined;
    return { kind: 'blocks', blocks: this.#take(low, maxBytes) };
  }

  #take(from: number, maxBytes: number): readonly Block[] {
    let bytes = 0;
    let to = from;
    while (to < this.#blocks.length) {
      bytes += RECORD_HEADER_BYTES + (this.#blocks[to] as Block).payload.byteLength;
      if (bytes > maxBytes && to > from) break;
      to += 1;
    }
    return this.#blocks.slice(from, to) as Block[];
  }

  #compact(): void {
    this.#blocks = this.#blocks.slice(this.#head);
    this.#head = 0;
  }
}

function weightOf(block: Block): number {
  return block.payload.byteLength + BLOCK_OVERHEAD_BYTES;
}
