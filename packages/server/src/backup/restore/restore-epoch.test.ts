import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { hasClockGrown, restoreEpoch } from './restore-epoch.js';

const WEEK_MS = 7 * 86_400_000;

it('starts a later restore of the same week above every epoch of the earlier one', async () => {
  const known = fc.integer({ min: 1, max: 5_000 });
  await fc.assert(
    fc.property(known, known, fc.nat(5_000), fc.nat(WEEK_MS / 2), fc.nat(9_000), (one, other, week, ms, elections) => {
      const firstMs = week * WEEK_MS + ms;
      const second = restoreEpoch(other, firstMs + (elections + 1) * 10_000);
      expect(second).toBeGreaterThan(restoreEpoch(one, firstMs) + elections);
    }),
  );
});

it('says that the clock has grown only if no restore since has a later epoch', async () => {
  const time = fc.integer({ min: 0, max: 3 * WEEK_MS });
  await fc.assert(
    fc.property(time, time, time, (first, second, third) => {
      const [sourceMs, unseenMs, nowMs] = [first, second, third].sort((a, b) => a - b) as [number, number, number];
      return !hasClockGrown(sourceMs, nowMs) || restoreEpoch(1, nowMs) >= restoreEpoch(1, unseenMs);
    }),
  );
});

it.each([
  ['2026-03-12T00:00:00Z', '2026-03-18T23:59:59.999Z', true],
  ['2026-03-18T23:59:59.999Z', '2026-03-19T00:00:00Z', false],
  ['2026-03-13T12:00:00Z', '2026-03-20T13:00:00Z', false],
  ['2026-03-13T12:01:00Z', '2026-03-13T12:00:00Z', true],
  ['2026-03-13T12:01:00.001Z', '2026-03-13T12:00:00Z', false],
])('from %s to %s, the clock has grown: %s', (since, now, expected) => {
  expect(hasClockGrown(Date.parse(since), Date.parse(now))).toBe(expected);
});

it('skips at least 65,536 epochs at any time', async () => {
  await fc.assert(fc.property(fc.nat(), fc.nat(), (known, nowMs) => restoreEpoch(known, nowMs) >= known + 65_536));
});

it('keeps fencing tokens within 53 bits for 15 restores', () => {
  let epoch = 1;
  for (let restores = 0; restores < 15; restores++) epoch = restoreEpoch(epoch, WEEK_MS - 1) + 1_000;
  expect(epoch).toBeLessThan(2 ** 21);
});
