import { compareZxid, type Zxid } from '@zkl/consensus';

/** Records that all writes up to `zxid` had been applied by `atMs`, on the monotonic clock. */
export interface TimelinePoint {
  readonly zxid: Zxid;
  readonly atMs: number;
}

/** The timeline's resolution: writes applied within this interval share one point. */
const STEP_MS = 25;
/** Old points are thinned out until the age of a write is known only to this fraction of it. */
const PRECISION = 1 / 1_000;
/** Old points are not thinned out until the timeline has at least this many. */
const POINTS_MIN = 4_096;

/**
 * Records when this server applied each zxid, on its monotonic clock, so that the age of a znode
 * does not depend on wall clocks. Ages are never overestimated: a write between two recorded points
 * gets the time of the later point.
 */
export class ApplyTimes {
  /**
   * Sorted by zxid and time. The last point is replaced until it is `STEP_MS` after the previous
   * one.
   */
  #points: TimelinePoint[] = [];
  #thinAt = POINTS_MIN;

  get size(): number {
    return this.#points.length;
  }

  /** Records that all writes up to `zxid` have just been applied. */
  note(zxid: Zxid, nowMs: number): void {
    const points = this.#points;
    const before = points.at(-2);
    if (before !== undefined && nowMs - before.atMs < STEP_MS) points.pop();
    points.push({ zxid, atMs: nowMs });
    if (points.length >= this.#thinAt) this.#thin(nowMs);
  }

  /** Returns a lower bound on the time since the write with this zxid was applied. */
  ageMs(zxid: Zxid, nowMs: number): number {
    const points = this.#points;
    let low = 0;
    let high = points.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareZxid(points[middle]!.zxid, zxid) < 0) low = middle + 1;
      else high = middle;
    }
    return low === points.length ? 0 : Math.max(0, nowMs - points[low]!.atMs);
  }

  /**
   * Merges points from another source, such as the log's time marks. Every point is an upper bound
   * on when a write was applied, so the earlier time is kept where they overlap.
   */
  learn(others: readonly TimelinePoint[]): void {
    const all = [...this.#points, ...others].sort((a, b) => compareZxid(a.zxid, b.zxid) || b.atMs - a.atMs);
    const points: TimelinePoint[] = [];
    let earliestMs = Infinity;
    for (const { zxid, atMs } of all.reverse()) {
      if (atMs >= earliestMs) continue;
      earliestMs = atMs;
      points.push({ zxid, atMs });
    }
    this.#points = points.reverse();
  }

  #thin(nowMs: number): void {
    const kept: TimelinePoint[] = [];
    this.#points.forEach((point, i) => {
      const next = this.#points[i + 1];
      const last = kept.at(-1);
      // Without this point, its writes get the next point's time. Keep it if that is too imprecise.
      const isNeeded = next === undefined || last === undefined || next.atMs - last.atMs > stepMs(nowMs - next.atMs);
      if (isNeeded) kept.push(point);
    });
    this.#points = kept;
    this.#thinAt = Math.max(POINTS_MIN, 2 * kept.length);
  }
}

function stepMs(ageMs: number): number {
  return Math.max(STEP_MS, ageMs * PRECISION);
}
