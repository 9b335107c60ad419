import { expect, it } from 'vitest';
import { newRecord, type EndedRun, type JobRecord } from '../record/job-record.ts';
import { endAttempt, lastSuccessBefore, startAttempt } from '../planning/plan.ts';
import { openFailure, reopen } from './retry-rules.ts';

const DAY_MS = 86_400_000;
const POLICY = { attempts: 1, retryDelayMs: 0, catchUpMs: Infinity };
const NO_COMMANDS = { pauseId: undefined, requestedAt: undefined };

/** A job with one outcome for each day, from 2 January 1970 on. */
function jobWith(...outcomes: (EndedRun['outcome'] | 'late')[]): JobRecord {
  const runs = outcomes.map((outcome, at): EndedRun => {
    const run = { scheduledAt: (at + 1) * DAY_MS, attempts: 1 };
    return outcome === 'late' ? { ...run, outcome: 'skipped', reason: 'late' } : { ...run, outcome };
  });
  const lastSuccessAt = runs.findLast(({ outcome }) => outcome === 'succeeded')?.scheduledAt;
  return { ...newRecord({ cron: '0 0 * * *', timeZone: 'UTC' }), runs, lastSuccessAt };
}

const retry = (record: JobRecord, day?: number, nowMs = 99 * DAY_MS) =>
  reopen(record, NO_COMMANDS, { name: 'job', scheduledAt: day && day * DAY_MS, nowMs });
const succeed = (record: JobRecord) => endAttempt(startAttempt(record, {}), { kind: 'succeeded' }, 0, POLICY);

it.each(['failed', 'late'] as const)('repeats the last time that is %s, whose success ends the problem', (outcome) => {
  const reopened = retry(jobWith('succeeded', 'failed', outcome, 'skipped'));
  expect(reopened.current).toMatchObject({ scheduledAt: 3 * DAY_MS, attempts: 0 });
  expect(openFailure(reopened.runs)).toBeDefined();
  const repaired = succeed(reopened);
  expect([openFailure(repaired.runs), repaired.lastSuccessAt]).toEqual([undefined, 3 * DAY_MS]);
});

it('an earlier time gets its own last success, and hides neither a later success nor a later failure', () => {
  const reopened = retry(jobWith('succeeded', 'failed', 'succeeded', 'failed'), 2);
  expect(lastSuccessBefore(reopened, 2 * DAY_MS)).toBe(DAY_MS);
  const repaired = succeed(reopened);
  expect([openFailure(repaired.runs)?.scheduledAt, repaired.lastSuccessAt]).toEqual([4 * DAY_MS, 3 * DAY_MS]);
});

it('a command that is given again runs nothing twice', () => {
  const reopened = retry(jobWith('failed', 'failed'), 2);
  const running = startAttempt(reopened, { token: '1' });
  expect(retry(reopened, 2)).toEqual(reopened);
  expect(retry(running)).toBe(running);
  expect(() => retry(succeed(reopened), 2)).toThrow('has no failed run for 1970-01-03T00:00:00Z');
  expect(() => retry(succeed(reopened))).toThrow(/no failed run since its last success.*: 1970-01-02T00:00:00Z/s);
});

it('is refused while another run is open or requested, and for a time that has not come', () => {
  const failed = jobWith('failed');
  expect(() => retry({ ...failed, current: { scheduledAt: 2 * DAY_MS, attempts: 1 } })).toThrow('has not ended');
  const request = { name: 'job', scheduledAt: undefined, nowMs: DAY_MS };
  expect(() => reopen(failed, { ...NO_COMMANDS, requestedAt: 1 }, request)).toThrow('another run is requested');
  expect(() => retry(failed, undefined, 0)).toThrow('in the future');
});

it('a retry replaces neither the retry of another time, nor an ordinary run of its own', () => {
  const failed = jobWith('failed', 'failed');
  expect(() => retry(retry(failed, 1), 2)).toThrow('has not ended');
  expect(() => retry({ ...failed, current: { scheduledAt: DAY_MS, attempts: 1 } }, 1)).toThrow('has not ended');
});

it('a command that is given again applies to the latest pause', () => {
  const request = { name: 'job', scheduledAt: undefined, nowMs: DAY_MS - 3_600_000 };
  const { current } = reopen(retry(jobWith('failed')), { ...NO_COMMANDS, pauseId: '7' }, request);
  expect(current?.ignoredPause).toBe('7');
});

it('a success after a step back of the clock ends the problem', () => {
  expect(openFailure(jobWith('succeeded', 'failed').runs.toReversed())).toBeUndefined();
});

it('takes a cancelled run for no failure, and repeats it by default only if none has failed', () => {
  const withLastCancelled = ({ runs, ...record }: JobRecord): JobRecord => ({
    ...record,
    runs: runs.with(-1, { ...runs.at(-1)!, isCancelled: true }),
  });
  const [alone, afterFailure] = [jobWith('succeeded', 'failed'), jobWith('failed', 'failed')].map(withLastCancelled);
  const repeatedAt = (record: JobRecord) => retry(record).current?.scheduledAt;
  expect([openFailure(alone!.runs), repeatedAt(alone!)]).toEqual([undefined, alone!.runs[1]!.scheduledAt]);
  const [failure] = afterFailure!.runs;
  expect([openFailure(afterFailure!.runs), repeatedAt(afterFailure!)]).toEqual([failure, failure!.scheduledAt]);
});
