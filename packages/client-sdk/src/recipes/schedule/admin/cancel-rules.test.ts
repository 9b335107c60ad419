import { expect, it } from 'vitest';
import type { Stat } from '../../../base/api/results.ts';
import { findTarget, planCancel } from './cancel-rules.ts';
import { newRecord, parseRecord, type EndedRun, type JobRecord, type OpenRun } from '../record/job-record.ts';
import { endCancelled, plan } from '../planning/plan.ts';

const TIME = 60_000;
const RUNNING: OpenRun = { scheduledAt: TIME, attempts: 2, token: '7', cancellableToken: '7' };
const CANCELLED = { scheduledAt: TIME, attempts: 2, outcome: 'failed', isCancelled: true } as const;

const recordOf = (current: OpenRun | undefined, runs: readonly EndedRun[] = []): JobRecord => ({
  ...newRecord({ cron: '* * * * *', timeZone: 'UTC' }),
  current,
  runs,
});
const stepOf = (record: JobRecord, token: bigint | undefined, first = record) =>
  planCancel(record, { token }, findTarget(first, 'job', undefined));
const failure = (startedAt: number): EndedRun => ({ scheduledAt: TIME, attempts: 3, outcome: 'failed', startedAt });

it('a second mark changes nothing, and the attempts in a mark of 0.13 are read', () => {
  const mark = recordOf({ ...RUNNING, isCancelled: true });
  for (const record of [recordOf({ ...RUNNING, isStopping: true }), mark])
    expect(stepOf(record, 7n)).toEqual({ kind: 'mark', record: mark });
  const marked = recordOf({ ...RUNNING, isCancelled: true, attempts: 1_000, attemptsMade: 2 });
  expect(endCancelled(marked).runs).toEqual([{ ...CANCELLED, error: 'The run was cancelled' }]);
  expect(() => parseRecord(JSON.stringify(marked).replace('Made":2', 'Made":"2"'), '/job')).toThrow('damaged');
});

it.each([undefined, '6'])('a run whose instance would ignore the mark is refused: %s', (cancellableToken) => {
  expect(() => stepOf(recordOf({ ...RUNNING, cancellableToken }), 7n)).toThrow(
    expect.objectContaining({ code: 'UNIMPLEMENTED', outcome: 'rejected' }),
  );
});

it.each([undefined, 8n])('a run whose instance is gone ends at once, if the first runner is %s', (token) => {
  const record = recordOf({ ...RUNNING, cancellableToken: undefined });
  expect(stepOf(record, token)).toMatchObject({ kind: 'end', record: { runs: [CANCELLED] } });
});

it('the last error of a cancelled run is kept within the limit', () => {
  const [run] = endCancelled(recordOf({ ...RUNNING, error: 'x'.repeat(500) })).runs;
  expect(run!.error).toMatch(/^The run was cancelled\. Its last error: x{461}$/);
});

it.each<[string, number[], number[]]>([
  ['mark', [1, 2], [1, 2]],
  ['mark', [1, 2], [2]],
  ['mark', [1], []],
  ['ended', [], [1]],
  ['ended', [1], [1, 1]],
  ['ended', [1], [2]],
])('the step is %s if the failures of its time were %j, and are %j', (kind, before, now) => {
  const other = { ...failure(9), scheduledAt: 0 };
  const step = stepOf(recordOf(RUNNING, [...now.map(failure), other]), 7n, recordOf(RUNNING, before.map(failure)));
  expect(step).toMatchObject(kind === 'ended' ? { kind, run: failure(now.at(-1)!) } : { kind });
});

it('a later run is spared although the record has forgotten the first', () => {
  expect(stepOf(recordOf({ ...RUNNING, scheduledAt: 2 * TIME }), 7n, recordOf(RUNNING))).toEqual({ kind: 'forgotten' });
});

it('a time is named without its milliseconds', () => {
  const record = recordOf({ ...RUNNING, scheduledAt: TIME + 999 });
  expect(findTarget(record, 'job', TIME).scheduledAt).toBe(TIME + 999);
  expect(() => findTarget(record, 'job', TIME + 1_000)).toThrow('Nothing was cancelled');
});

it('a cancelled time does not run again when clocks that were behind are corrected', () => {
  const hourly = { ...recordOf(undefined), cron: '1 * * * *', plannedAt: 0 };
  const commands = { pausedAt: undefined, pauseId: undefined, pauses: [], requestedAt: undefined };
  const situation = { stat: {} as Stat, instances: [], nowMs: 30 * TIME, localMs: 30 * TIME, ...commands };
  const startedAfter = (run: EndedRun) =>
    plan({ ...hourly, runs: [run] }, situation, { attempts: 3, retryDelayMs: 0, catchUpMs: Infinity }).record.current;
  expect([startedAfter(CANCELLED), startedAfter(failure(1))]).toMatchObject([undefined, { scheduledAt: TIME }]);
});
