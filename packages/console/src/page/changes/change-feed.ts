import type { ChangeEvent } from '@zkl/client-sdk/web';
import { parentOf } from '../znode-paths.ts';
import { previewChange, type ChangePreview } from '../value/value-preview.ts';

/** The number of recent entries that are kept. */
export const ENTRIES_MAX = 2_000;
/** Rates are averages over this time. */
export const RATE_WINDOW_MS = 5_000;
/** The maximum number of parents whose changes are counted separately. */
export const PARENTS_MAX = 5_000;
const BUSIEST_MAX = 10;

export type FeedEntry = { readonly atMs: number } & (
  | (Pick<ChangeEvent, 'type' | 'path' | 'zxid'> & ChangePreview)
  | { readonly type: 'gap'; readonly reason: string }
);

export interface FeedSnapshot {
  /** Newest first. */
  readonly entries: readonly FeedEntry[];
  readonly perSecond: number;
  /** The parents with the most changes of children, in descending order. */
  readonly busiest: readonly { readonly path: string; readonly perSecond: number }[];
}

/** The changes between two snapshots. */
interface Interval {
  readonly startMs: number;
  readonly byParent: Map<string, number>;
  total: number;
}

/** The most recent changes and their rates. Its size is limited, whatever the rate of changes. */
export class ChangeFeed {
  /** A ring buffer. */
  readonly #entries: FeedEntry[] = [];
  #total = 0;
  /** Oldest first. The last one is the current interval. */
  #intervals: Interval[] = [];
  /** The sum of all intervals. */
  readonly #byParent = new Map<string, number>();

  constructor(nowMs: number) {
    this.resetRates(nowMs);
  }

  /** Forgets the counts, and keeps the entries. */
  resetRates(nowMs: number): void {
    this.#intervals = [{ startMs: nowMs, byParent: new Map(), total: 0 }];
    this.#byParent.clear();
  }

  add({ type, path, zxid, data, previousData }: ChangeEvent, atMs: number): void {
    this.#push({ atMs, type, path, zxid, ...previewChange(previousData, data) });
    const interval = this.#intervals.at(-1)!;
    interval.total++;
    const parent = parentOf(path);
    const count = this.#byParent.get(parent);
    if (count === undefined && this.#byParent.size >= PARENTS_MAX) return;
    this.#byParent.set(parent, (count ?? 0) + 1);
    interval.byParent.set(parent, (interval.byParent.get(parent) ?? 0) + 1);
  }

  /** Records that changes may be missing here. Consecutive gaps are one entry. */
  addGap(reason: string, atMs: number): void {
    if (this.#entries[(this.#total - 1) % ENTRIES_MAX]?.type === 'gap') this.#total--;
    this.#push({ atMs, type: 'gap', reason });
  }

  /** Call this regularly: it also drops the counts that have left the rate window. */
  snapshot(nowMs: number): FeedSnapshot {
    this.#intervals.push({ startMs: nowMs, byParent: new Map(), total: 0 });
    while (this.#intervals[1]!.startMs <= nowMs - RATE_WINDOW_MS) {
      for (const [parent, count] of this.#intervals.shift()!.byParent) {
        const rest = this.#byParent.get(parent)! - count;
        if (rest === 0) this.#byParent.delete(parent);
        else this.#byParent.set(parent, rest);
      }
    }
    const seconds = Math.max(1, (nowMs - this.#intervals[0]!.startMs) / 1_000);
    const oldest = this.#total % ENTRIES_MAX;
    return {
      entries: [...this.#entries.slice(oldest), ...this.#entries.slice(0, oldest)].reverse(),
      perSecond: this.#intervals.reduce((sum, { total }) => sum + total, 0) / seconds,
      busiest: [...this.#byParent]
        .sort(([a, aCount], [b, bCount]) => bCount - aCount || (a < b ? -1 : 1))
        .slice(0, BUSIEST_MAX)
        .map(([path, count]) => ({ path, perSecond: count / seconds })),
    };
  }

  #push(entry: FeedEntry): void {
    this.#entries[this.#total++ % ENTRIES_MAX] = entry;
  }
}
