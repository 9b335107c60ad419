import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { hasClockGrown, restoreEpoch, restoreEpochOver } from './restore-epoch.ts';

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

it.each<[string, number, boolean, 'stays' | 'skips']>([
  ['an hour before', -360, true, 'stays'],
  ['at the start of the week', -30_240, true, 'stays'],
  ['whose epoch is just below the range', -30_241, true, 'skips'],
  ['in the same ten seconds', 0, true, 'stays'],
  ['seconds before', 1, true, 'stays'],
  ['whose elections have overtaken the clock', 61, true, 'skips'],
  ['that may be of another week', -360, false, 'skips'],
  ['from a later source', 131_072 - 360, true, 'skips'],
  ['of a release without the clock', -65_536, true, 'skips'],
])('over a restore %s (%i, same week: %s) %s', (_, distance, isSameWeek, outcome) => {
  const nowMs = WEEK_MS / 2;
  const replaced = restoreEpoch(1, nowMs) + distance;
  const gap = restoreEpochOver(1, replaced, nowMs, isSameWeek) - replaced;
  expect(gap).toBeGreaterThanOrEqual(10);
  expect(gap < 65_536 ? 'stays' : 'skips').toBe(outcome);
});

it('skips the range after the source, and never uses more bits than a skip past the replaced data', async () => {
  const epoch = fc.nat(400_000);
  await fc.assert(
    fc.property(epoch, epoch, fc.nat(WEEK_MS), fc.boolean(), (known, replaced, nowMs, isSameWeek) => {
      const chosen = restoreEpochOver(known, replaced, nowMs, isSameWeek);
      expect(chosen).toBeGreaterThan(Math.max(known + 65_535, replaced));
      expect(chosen).toBeLessThanOrEqual(restoreEpoch(Math.max(known, replaced), nowMs));
    }),
    { numRuns: 500 },
  );
});

/** A cluster runs, may save a backup, and is then restored on one machine. */
const incident = fc.record({
  runMs: fc.oneof(fc.integer({ min: 120_000, max: 600_000 }), fc.integer({ min: 600_000, max: WEEK_MS / 4 })),
  /** Of the most that the clock allows: one in 10 s. */
  electionsPercent: fc.nat(100),
  /** Of those elections, what the directory of the next restore has seen. */
  seenPercent: fc.nat(100),
  savesBackup: fc.boolean(),
  source: fc.nat(),
  isNewMachine: fc.boolean(),
});

// The operator follows the manual: a refusal, or an earlier restore that began from a higher range,
// is answered with the epoch that was printed last.
it('raises the tokens in any sequence of backups, elections and restores', async () => {
  await fc.assert(
    fc.property(fc.nat(WEEK_MS), fc.array(incident, { minLength: 3, maxLength: 8 }), (startMs, incidents) => {
      const backups = [{ epoch: 1, savedAtMs: startMs }];
      let [nowMs, first, highestBase] = [startMs, 1, 0];
      for (const { runMs, electionsPercent, seenPercent, savesBackup, source, isNewMachine } of incidents) {
        const elections = Math.floor(((Math.floor(runMs / 10_000) - 1) * electionsPercent) / 100);
        const seen = first + Math.floor((elections * seenPercent) / 100);
        nowMs += runMs;
        if (savesBackup) backups.push({ epoch: seen, savedAtMs: nowMs });
        const { epoch, savedAtMs } = backups[source % backups.length]!;
        const isSameWeek = hasClockGrown(savedAtMs, nowMs);
        const needsFlag = !isSameWeek || restoreEpoch(epoch, 0) < highestBase;
        const known = Math.max(epoch, needsFlag ? first : 0);
        const next = restoreEpochOver(known, isNewMachine ? 0 : seen, nowMs, isSameWeek);
        expect(next).toBeGreaterThan(first + elections);
        [first, highestBase] = [next, Math.max(highestBase, restoreEpoch(known, 0))];
      }
    }),
    { numRuns: 500 },
  );
});
