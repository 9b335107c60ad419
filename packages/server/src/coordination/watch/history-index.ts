import { ChangeView } from '@zkl/state-machine';
import { addChangeKeys, watchKeys } from './history-index-keys.ts';
import type { ChangeSource } from './change-source.ts';
import { IndexSegment, SEGMENT_CHANGES_MAX } from './history-index-segment.ts';
import type { Indexed } from './path-index.ts';

/** Looking up one watch in a segment takes about as long as reading this many changes. */
const READS_PER_LOOKUP = 2;
/** To read at most this fraction of a segment, it is not worth indexing the segment. */
const SHORT_SCAN_SHARE = 1 / 64;

interface Watches {
  readonly size: number;
  values(): Iterable<Indexed>;
}

/**
 * Returns the next position to read: no change from `from` up to it matches a watch of the scan.
 * Each call must start after the previous result.
 */
export type HistoryScan = (from: number) => number;

/**
 * Finds the changes that may match a lagging watch, so that watches which catch up one after
 * another do not each read the whole change history.
 *
 * The index is a cache, and costs writes nothing. A change is indexed when a scan first reaches its
 * segment. Entries never become wrong, because a position that a reader has seen is never reused.
 */
export class HistoryIndex {
  readonly #source: ChangeSource;
  readonly #segmentChanges: number;
  /** By their first position. None is before `#firstStart`. */
  readonly #segments = new Map<number, IndexSegment>();
  #firstStart = 0;
  /** A catch-up starts a scan for each time slice, and for each watch that joins it. */
  readonly #keys = new WeakMap<Indexed, readonly number[]>();
  readonly #view = new ChangeView();

  constructor(source: ChangeSource, segmentChanges = SEGMENT_CHANGES_MAX) {
    this.#source = source;
    this.#segmentChanges = Math.min(segmentChanges, SEGMENT_CHANGES_MAX);
  }

  /**
   * Starts a scan up to position `end`, which is valid until a write is applied or a watch is
   * added. After `untilMs` on the `performance.now()` clock, a call skips at most one segment.
   */
  scan(watches: Watches, end: number, untilMs: number): HistoryScan {
    this.#dropEvicted();
    let keys: number[] | undefined;
    let rangeEnd = 0;
    /** The candidates in the current segment. Undefined if reading every change is cheaper. */
    let hits: number[] | undefined;

    return (from) => {
      for (let at = from; at < end; at = rangeEnd) {
        if (at >= rangeEnd) {
          if (at > from && performance.now() > untilMs) return at;
          const start = this.#startOf(at);
          rangeEnd = Math.min(start + this.#segmentChanges, end);
          const usesIndex =
            end - at > this.#segmentChanges * SHORT_SCAN_SHARE && rangeEnd - at >= watches.size * READS_PER_LOOKUP;
          hits = usesIndex ? this.#indexed(start, rangeEnd).find((keys ??= this.#keysOf(watches))) : undefined;
        }
        if (hits === undefined) return at;
        for (let hit = hits.pop(); hit !== undefined && hit < end; hit = hits.pop()) if (hit >= at) return hit;
      }
      return end;
    };
  }

  #keysOf(watches: Watches): number[] {
    const all = new Set<number>();
    for (const watch of watches.values()) {
      let keys = this.#keys.get(watch);
      if (keys === undefined) this.#keys.set(watch, (keys = watchKeys(watch.spec)));
      for (const key of keys) all.add(key);
    }
    return [...all];
  }

  #startOf(position: number): number {
    return position - (position % this.#segmentChanges);
  }

  /** Returns the segment at `start`, in which all retained changes before `end` are indexed. */
  #indexed(start: number, end: number): IndexSegment {
    let segment = this.#segments.get(start);
    if (segment === undefined) this.#segments.set(start, (segment = new IndexSegment(start)));
    const view = this.#view;
    for (; segment.end < end; segment.end += 1) {
      if (this.#source.read(segment.end, view)) addChangeKeys(segment, view.type, view.pathBytes);
    }
    return segment;
  }

  #dropEvicted(): void {
    const firstStart = this.#startOf(this.#source.first);
    if (firstStart === this.#firstStart) return;
    this.#firstStart = firstStart;
    for (const start of this.#segments.keys()) if (start < firstStart) this.#segments.delete(start);
  }
}
