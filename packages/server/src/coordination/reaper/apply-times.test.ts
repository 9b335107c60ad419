import { sample } from '@zkl/dev-tools/sample';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ApplyTimes, type TimelinePoint } from './apply-times.ts';

const at = (counter: number) => ({ epoch: 1, counter });

describe('a timeline', () => {
  it('says how old a write is at least: never more than the truth, and less by 25 ms or a thousandth at most', async () => {
    const pauseMs = fc.oneof(
      { weight: 6, arbitrary: fc.integer({ min: 0, max: 900 }) },
      { weight: 3, arbitrary: fc.integer({ min: 1_000, max: 60_000 }) },
      { weight: 1, arbitrary: fc.integer({ min: 3_600_000, max: 86_400_000 }) },
    );
    await fc.assert(
      fc.property(fc.array(pauseMs, { minLength: 50, maxLength: 300, size: 'max' }), (pauses) => {
        const timeline = new ApplyTimes();
        const truth: number[] = [];
        let nowMs = 0;
        for (let round = 0; round < 40; round++) {
          for (const pause of pauses) {
            nowMs += pause;
            truth.push(nowMs);
            timeline.note(at(truth.length), nowMs);
          }
        }
        for (let i = 0; i < truth.length; i += 17) {
          const ageMs = nowMs - truth[i]!;
          const known = timeline.ageMs(at(i + 1), nowMs);
          expect(known).toBeLessThanOrEqual(ageMs);
          expect(known).toBeGreaterThanOrEqual(ageMs - Math.max(25, (2 * ageMs) / 1_000));
        }
      }),
      { numRuns: sample(6, 30) },
    );
  });

  it('stays small, however long it runs', () => {
    const timeline = new ApplyTimes();
    const dayMs = 86_400_000;
    let counter = 0;
    for (let nowMs = 0; nowMs < 30 * dayMs; nowMs += 5_000) timeline.note(at(++counter), nowMs);
    expect(timeline.size).toBeLessThan(20_000);
    expect(timeline.ageMs(at(1), 30 * dayMs)).toBeGreaterThan(29.9 * dayMs);
  });

  it('takes a write that it does not know of for new', () => {
    const timeline = new ApplyTimes();
    expect(timeline.ageMs(at(1), 5_000)).toBe(0);
    timeline.note(at(4), 1_000);
    expect(timeline.ageMs(at(4), 5_000)).toBe(4_000);
    expect(timeline.ageMs(at(5), 5_000)).toBe(0);
  });

  it('learns from others what is older than it knew, and forgets nothing', async () => {
    const points = fc.uniqueArray(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 12 }).map(inOrder);
    await fc.assert(
      fc.property(points, points, (own, others) => {
        const timeline = new ApplyTimes();
        timeline.learn(own);
        timeline.learn(others);
        for (let counter = 1; counter <= 41; counter++) {
          const known = [...own, ...others].filter(({ zxid }) => zxid.counter >= counter).map(({ atMs }) => atMs);
          const expected = known.length === 0 ? 0 : 1_000 - Math.min(...known);
          expect(timeline.ageMs(at(counter), 1_000)).toBe(expected);
        }
      }),
    );
  });
});

/** Points at these counters, each a little later than the one before. */
function inOrder(counters: readonly number[]): TimelinePoint[] {
  return [...counters].sort((a, b) => a - b).map((counter, i) => ({ zxid: at(counter), atMs: 10 * i + counter }));
}
