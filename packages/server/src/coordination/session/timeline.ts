import { compareZxid, type Zxid } from '@zkl/consensus';

/** A server had applied everything up to `zxid` at this time of its steady clock, or before it. */
export interface TimelinePoint {
  readonly zxid: Zxid;
  readonly atMs: number;
}

/** Writes that were applied within this time count as applied together. */
const STEP_MS = 1_000;
/** What lies back is known to this share of its age. */
const PRECISION = 1 / 1_000;
/** Points from which on the old ones are thinned. */
const POINTS_MIN = 4_096;

/**
 * When writes were applied here, by the steady clock of this process: what tells how old a node is,
 * whatever the servers' wall clocks say and whoever set them. An age is never more than the truth:
 * a write is taken for as young as the next one that is known.
 */
export class Timeline {
  /**
   * In the order of zxids and of times. The last one moves on until it is a step after the one
   * before.
   */
  #points: TimelinePoint[] = [];
  #thinAt = POINTS_MIN;

  get size(): number {
    return this.#points.length;
  }

  /** Everything up to `zxid` has just been applied. */
  note(zxid: Zxid, nowMs: number): void {
    const points = this.#points;
    const before = points.at(-2);
    if (before !== undefined && nowMs - before.atMs < STEP_MS) points.pop();
    points.push({ zxid, atMs: nowMs });
    if (points.length >= this.#thinAt) this.#thin(nowMs);
  }

  /** How long ago, at least, this write was applied. */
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

  /** Somebody else knows of earlier times: both are true, and the earlier one of them says more. */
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
      // Without this one, what follows the last one kept is as young as the next.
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
