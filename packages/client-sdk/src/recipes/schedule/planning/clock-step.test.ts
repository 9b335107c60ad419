import { expect, it } from 'vitest';
import { trackClockStep } from './clock-step.ts';
import { newRecord, type JobRecord } from '../record/job-record.ts';
import type { Pause } from '../record/job-znodes.ts';

const [MINUTE_MS, HOUR_MS] = [60_000, 3_600_000];
const NOW = Date.parse('2027-01-01');
const AHEAD = NOW + 2 * HOUR_MS;

function track(fields: Partial<JobRecord>, pauses: Pause[] = []) {
  const record = { ...newRecord({ cron: '@daily', timeZone: 'UTC' }), ...fields };
  return trackClockStep(record, { nowMs: NOW, localMs: NOW, pauses });
}

it.each([0, 1])('a plan may be an hour ahead, and a pause a minute: %i ms more', (moreMs) => {
  const results = [
    track({ plannedAt: NOW + HOUR_MS + moreMs }),
    track({}, [{ from: 0, until: NOW + MINUTE_MS + moreMs }]),
  ];
  for (const { checkAt } of results) expect(checkAt !== undefined).toBe(moreMs > 0);
});

it.each([
  ['of another plan', { from: AHEAD - 1, to: 0 }, NOW],
  ['that was accepted before', { from: AHEAD, to: 0, isAccepted: true }, NOW],
  ['after which the clock went back again', { from: AHEAD, to: NOW + MINUTE_MS + 1 }, NOW],
  ['of a leader that was slightly ahead', { from: AHEAD, to: NOW + MINUTE_MS }, NOW + MINUTE_MS],
])('a step %s does not end the hold', (_, clockStep, to) => {
  expect(track({ plannedAt: AHEAD, clockStep }).record.clockStep).toEqual({ from: AHEAD, to });
});

it.each<[string, Partial<JobRecord>, Partial<JobRecord>]>([
  ['jumps', { plannedAt: 1, nextAt: 2, lastSuccessAt: 1 }, { plannedAt: NOW, lastSuccessAt: 9 }],
  ['advances', { plannedAt: 1, nextAt: NOW - MINUTE_MS, lastSuccessAt: 1 }, { plannedAt: 1, lastSuccessAt: 1 }],
  ['has already advanced', { plannedAt: NOW + 1, nextAt: 2 }, { plannedAt: NOW + 1 }],
])('a clock that %s to the time before an accepted step ends that', (_, fields, expected) => {
  const clockStep = { from: NOW, to: 0, isAccepted: true, lastSuccessAt: 9 };
  expect(track({ ...fields, clockStep }).record).toMatchObject({ ...expected, clockStep: undefined });
});

it('an accepted step is kept until the clock is back where it was', () => {
  const clockStep = { from: NOW + 1, to: 0, isAccepted: true };
  expect(track({ plannedAt: 1, nextAt: 2, clockStep }).record).toMatchObject({ plannedAt: 1, clockStep });
});
