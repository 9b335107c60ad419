import { compareZxid, sameZxid, ZXID_ZERO, type Zxid } from '@zkl/consensus';
import { invariant } from '../base/errors.ts';
import type { SegmentFile } from './segment-file.ts';

/** A contiguous range of the log's blocks within one segment. A truncation ends a run. */
export interface Run {
  readonly segment: SegmentFile;
  /** The zxid just before the first block of this contiguous range of log frames. */
  readonly prev: Zxid;
  /** The run's last valid zxid. Any blocks after it in the file were truncated. */
  readonly last: Zxid;
  /** The file offset just after the last frame of this contiguous range of the log. */
  readonly end: number;
  /** A sparse index of the run's frames, in order, starting with its first frame. */
  readonly index: readonly IndexEntry[];
}

/** A frame and the zxid before its first block. */
export interface IndexEntry {
  readonly prev: Zxid;
  readonly offset: number;
}

interface MutableRun extends Run {
  last: Zxid;
  end: number;
  readonly index: IndexEntry[];
  closed: boolean;
}

/**
 * The in-memory index of the log: which blocks are at which offsets of which segments. Segments are
 * append-only, even for truncations, so only this index says which blocks are still valid.
 */
export class LogIndex {
  readonly #indexEveryBytes: number;
  #runs: MutableRun[] = [];
  #base: Zxid = ZXID_ZERO;

  constructor(indexEveryBytes: number) {
    this.#indexEveryBytes = indexEveryBytes;
  }

  /** The log contains the blocks after this zxid. Earlier ones were purged or never stored here. */
  get base(): Zxid {
    return this.#base;
  }

  get last(): Zxid {
    return this.#runs.at(-1)?.last ?? this.#base;
  }

  get runs(): readonly Run[] {
    return this.#runs;
  }

  /** Empties the index. The log then continues from the zxid `base`. */
  reset(base: Zxid): void {
    this.#runs = [];
    this.#base = base;
  }

  /** Records an appended frame, whose blocks follow the zxid `prev` and end at `last`. */
  append(segment: SegmentFile, offset: number, next: number, prev: Zxid, last: Zxid): void {
    invariant(sameZxid(prev, this.last), 'a frame does not start at the end of the log');
    let run = this.#runs.at(-1);
    if (run === undefined || run.closed || run.segment !== segment) {
      run = { segment, prev, last, end: next, index: [{ prev, offset }], closed: false };
      this.#runs.push(run);
      return;
    }
    run.last = last;
    run.end = next;
    if (offset - (run.index.at(-1)?.offset ?? 0) >= this.#indexEveryBytes) run.index.push({ prev, offset });
  }

  /** Removes the blocks after the zxid `to` from the index. */
  truncate(to: Zxid): void {
    while (this.#runs.length > 0 && compareZxid((this.#runs.at(-1) as Run).prev, to) >= 0) this.#runs.pop();
    const run = this.#runs.at(-1);
    if (run === undefined) {
      this.#base = to;
      return;
    }
    run.closed = true;
    if (compareZxid(run.last, to) <= 0) return;
    run.last = to;
    while (run.index.length > 1 && compareZxid((run.index.at(-1) as IndexEntry).prev, to) >= 0) run.index.pop();
  }

  /**
   * Returns the run with the first block after the zxid `after`, and the file offset from which to
   * search for it. Returns undefined at the end of the log.
   */
  locate(after: Zxid): { readonly at: number; readonly offset: number } | undefined {
    const at = firstIndex(this.#runs, (run) => compareZxid(run.last, after) > 0);
    const run = this.#runs[at];
    if (run === undefined) return undefined;
    const entry = firstIndex(run.index, (candidate) => compareZxid(candidate.prev, after) > 0) - 1;
    return { at, offset: (run.index[Math.max(entry, 0)] as IndexEntry).offset };
  }

  /** Returns the approximate size of the log after `zxid`, to the precision of the sparse index. */
  bytesAfter(zxid: Zxid): number {
    const found = this.locate(zxid);
    if (found === undefined) return 0;
    let bytes = 0;
    for (let at = found.at; at < this.#runs.length; at += 1) {
      const run = this.#runs[at] as Run;
      bytes += run.end - (at === found.at ? found.offset : (run.index[0] as IndexEntry).offset);
    }
    return bytes;
  }

  /** Removes the oldest segment from the index, before its file is deleted. */
  dropSegment(segment: SegmentFile): void {
    while (this.#runs[0]?.segment === segment) {
      this.#base = (this.#runs[0] as Run).last;
      this.#runs.shift();
    }
    invariant(!this.#runs.some((run) => run.segment === segment), 'a segment was dropped out of order');
  }

  /** Returns the last valid zxid in a segment, or undefined if it has no valid block. */
  lastIn(segment: SegmentFile): Zxid | undefined {
    return this.#runs.findLast((run) => run.segment === segment)?.last;
  }
}

/**
 * Returns the index of the first item that satisfies `test`, or the length if none does. It is a
 * binary search, so all items that fail the test must come first.
 */
export function firstIndex<T>(items: readonly T[], test: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (test(items[middle] as T)) high = middle;
    else low = middle + 1;
  }
  return low;
}
