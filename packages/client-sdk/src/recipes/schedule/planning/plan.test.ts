import { describe, expect, it } from 'vitest';
import type { Stat } from '../../../base/api/results.ts';
import { newRecord, parseRecord, type JobRecord } from '../record/job-record.ts';
import { endAttempt, lastSuccessBefore, plan, startAttempt, type Result, type PlanInputs } from './plan.ts';
import type { JobZnodes } from '../record/job-znodes.ts';
import { jobStatusOf } from '../admin/job-status.ts';

const at = (text: string): number => Date.parse(`${text}Z`);
const iso = (ms: number): string => new Date(ms).toISOString().slice(0, 16);
const instance = (cron: string, since: string) => ({
  name: '',
  cron,
  timeZone: 'UTC',
  stat: { ctime: at(since) } as Stat,
});

/** A job whose runner wakes when the test says so. */
class Job {
  readonly policy = { attempts: 3, retryDelayMs: 1_000, catchUpMs: Infinity };
  readonly #stat: Stat;
  record: JobRecord;
  wakeAt: number;

  constructor(cron: string, createdAt: string, timeZone = 'UTC') {
    this.record = newRecord({ cron, timeZone });
    this.#stat = { mtime: (this.wakeAt = at(createdAt)) } as Stat;
  }

  /** Runs all that is due, and returns the scheduled times. */
  wake(nowMs = this.wakeAt, more: Partial<PlanInputs> = {}, result: Result = { kind: 'succeeded' }): string[] {
    const commands = { pausedAt: undefined, pauseId: undefined, pauses: [], requestedAt: undefined };
    const situation = { stat: this.#stat, instances: [], nowMs, localMs: nowMs, ...commands, ...more };
    const { record, wakeAt } = plan(parseRecord(JSON.stringify(this.record), '/job')!, situation, this.policy);
    if (wakeAt !== undefined) {
      [this.record, this.wakeAt] = [record, wakeAt];
      return [];
    }
    this.record = endAttempt(startAttempt(record, { token: '1' }), result, nowMs, this.policy);
    return [iso(record.current!.scheduledAt), ...this.wake(nowMs, more, result)];
  }

  /** Steps all clocks back, and keeps them there until the job has accepted that. */
  stepBack(toMs: number): string[] {
    return [...this.wake(toMs), ...this.wake(toMs + 120_000)];
  }

  next(count: number): string[] {
    return Array.from({ length: count + 1 }, () => this.wake()).flat();
  }
}

describe('times', () => {
  it.each([
    ['30 2 * * *', '2027-03-27T00:00', ['2027-03-27T01:30', '2027-03-28T01:00', '2027-03-29T00:30']],
    ['30 2 * * *', '2027-10-30T00:00', ['2027-10-30T00:30', '2027-10-31T00:30', '2027-11-01T01:30']],
    ['*/15 * * * *', '2027-03-28T00:40', ['2027-03-28T00:45', '2027-03-28T01:00', '2027-03-28T01:15']],
    ['*/15 * * * *', '2027-10-31T00:40', ['2027-10-31T00:45', '2027-10-31T01:00', '2027-10-31T01:15']],
    ['0 12 L * *', '2028-01-01T00:00', ['2028-01-31T11:00', '2028-02-29T11:00', '2028-03-31T10:00']],
  ])('%s in Berlin from %s, whenever a runner takes over', (cron, from, times) => {
    expect(new Job(cron, from, 'Europe/Berlin').next(3)).toEqual(times);
    for (let lateMs = 0; lateMs < Math.min(3 * 3_600_000, at(times[2]!) - at(times[1]!)); lateMs += 600_000) {
      const job = new Job(cron, from, 'Europe/Berlin');
      expect([...job.wake(at(times[1]!) + lateMs), iso(job.wakeAt)]).toEqual(times.slice(1));
    }
  });

  it('a year of missed seconds becomes one entry and one run', () => {
    const job = new Job('* * * * * *', '2027-01-01T00:00');
    expect(job.wake(at('2028-01-01T00:00:00.500'))).toHaveLength(1);
    expect(job.record.runs).toMatchObject([
      { scheduledAt: at('2027-01-01T00:00:01'), until: at('2027-12-31T23:59:59'), reason: 'missed' },
      { scheduledAt: at('2028-01-01T00:00'), outcome: 'succeeded' },
    ]);
  });

  it('a time that is later than catchUpMs is skipped', () => {
    const job = new Job('0 3 * * *', '2027-01-01T00:00');
    job.policy.catchUpMs = 3_600_000;
    expect(job.wake(at('2027-01-01T04:01'))).toEqual([]);
    expect(job.record.runs).toMatchObject([{ outcome: 'skipped', reason: 'late' }]);
    expect(job.wake(at('2027-01-02T04:00'))).toEqual(['2027-01-02T03:00']);
  });

  it('the times of a pause are skipped, and a later one is made up', () => {
    const job = new Job('0 3 * * *', '2027-01-01T00:00');
    expect(job.wake(at('2027-01-01T03:00'), { pausedAt: 0 })).toEqual([]);
    expect(
      job.wake(at('2027-01-03T09:00'), { pauses: [{ name: '', from: 0, until: at('2027-01-02T09:00') }] }),
    ).toEqual(['2027-01-03T03:00']);
    expect(job.record.runs[0]).toMatchObject({
      scheduledAt: at('2027-01-01T03:00'),
      until: at('2027-01-02T03:00'),
      reason: 'paused',
    });
  });

  it('a time that was due before a pause stays due', () => {
    const job = new Job('0 3 * * *', '2027-01-01T00:00');
    const pauses = [{ name: '', from: at('2027-01-01T04:00'), until: at('2027-01-02T04:00') }];
    expect(job.wake(at('2027-01-02T05:00'), { pauses })).toEqual(['2027-01-01T03:00']);
    expect(job.record.runs.map(({ outcome }) => outcome)).toEqual(['succeeded', 'skipped']);
  });

  it('a new expression counts from the first of its instances', () => {
    const job = new Job('0 3 * * *', '2027-01-01T00:00');
    const instances = ['01:00', '02:12'].map((time) => instance('0 2 * * *', `2027-01-01T${time}`));
    expect(job.wake(at('2027-01-01T02:30'), { instances })).toEqual(['2027-01-01T02:00']);
  });

  it('a stored zone that this version does not know is replaced, and its time stays due', () => {
    const job = new Job('0 3 * * *', '2027-01-01T00:00');
    job.wake();
    job.record = { ...job.record, timeZone: 'Europe/New' };
    const instances = [instance('0 4 * * *', '2027-01-01T05:00')];
    expect(job.wake(at('2027-01-01T05:01'), { instances })).toEqual(['2027-01-01T03:00']);
  });

  it('a new expression keeps the time that was due, and adds none in the past', () => {
    const job = new Job('0 3 * * *', '2027-01-01T00:00');
    const instances = [instance('0 4 * * *', '2027-01-01T05:00')];
    expect(job.wake(at('2027-01-01T05:01'), { instances })).toEqual(['2027-01-01T03:00']);
    expect(iso(job.wakeAt)).toBe('2027-01-02T04:00');
  });
});

describe('a wrong clock', () => {
  it('of a leader that was a year ahead does not silence the job', () => {
    const job = new Job('0 3 * * *', '2027-01-01T00:00');
    job.next(1);
    job.wake(at('2028-01-01T04:00'));
    job.wake(job.wakeAt, {}, { kind: 'failed', error: 'waits for a retry' });
    expect(job.stepBack(at('2027-01-01T05:00'))).toEqual([]);
    expect(iso(job.wakeAt)).toBe('2027-01-02T03:00');
    expect(lastSuccessBefore(job.record, job.wakeAt)).toBe(at('2027-01-01T03:00'));
  });

  it('of all machines, a day behind, does not repeat the last run when it is corrected', () => {
    const job = new Job('0 3 * * *', '2027-01-01T00:00');
    job.next(2);
    expect([...job.stepBack(at('2027-01-01T12:00')), ...job.wake(at('2027-01-02T12:00'))]).toEqual([]);
    expect(iso(job.wakeAt)).toBe('2027-01-03T03:00');
  });

  it('of all machines, briefly behind, leaves the record as it was', () => {
    const job = new Job('0 3 * * *', '2027-01-01T00:00');
    job.next(1);
    const { record } = job;
    const times = ['2026-12-30T02:59:50', '2026-12-30T03:00', '2027-01-01T12:00'];
    expect(times.flatMap((time) => job.wake(at(time)))).toEqual([]);
    expect(job.record).toEqual(record);
  });

  it('of all machines, behind for long, makes up no time before the job when it is corrected', () => {
    const job = new Job('0 3 * * *', '2027-01-01T09:00');
    expect([...job.stepBack(at('2026-12-30T12:00')), ...job.wake(at('2027-01-01T12:00'))]).toEqual([]);
    expect(job.record.runs).toEqual([]);
  });

  it('of all machines, a day ahead, does not use up the next run', () => {
    const job = new Job('0 3 * * *', '2027-01-01T00:00');
    job.next(2);
    job.stepBack(at('2027-01-01T12:00'));
    expect(job.wake()).toEqual(['2027-01-02T03:00']);
  });

  it.each([
    ['a leader that is a year behind', '2026-01-01T02:00', '2027-01-01T04:00'],
    ['an instance that is a year behind', '2027-01-01T04:00', '2026-01-01T02:00'],
    ['an instance that is a year ahead', '2027-01-01T04:00', '2028-01-01T04:00'],
    ['all machines, by a minute', '2027-01-01T02:59', '2027-01-01T02:59'],
  ])('of %s runs nothing early or twice', (_, leader, local) => {
    const job = new Job('0 3 * * *', '2027-01-01T00:00');
    job.next(1);
    expect(job.wake(at(leader), { localMs: at(local) })).toEqual([]);
    expect(iso(job.wakeAt)).toBe('2027-01-02T03:00');
  });
});

describe('the next step', () => {
  const HOUR_MS = 3_600_000;
  const dueMs = at('2027-01-01T03:00');
  const nowMs = dueMs + HOUR_MS;
  const run = { scheduledAt: dueMs, startedAt: dueMs, attempts: 1 };

  /** Plans a daily job, an hour after its time. */
  function next(fields: Partial<JobRecord>, more: Partial<PlanInputs> = {}, catchUpMs = Infinity) {
    const record = { ...newRecord({ cron: '0 3 * * *', timeZone: 'UTC' }), plannedAt: dueMs, ...fields };
    const stat = { mtime: dueMs };
    const situation = { stat, instances: [], pauses: [], nowMs, localMs: nowMs, ...more } as PlanInputs;
    return plan(record, situation, { attempts: 3, retryDelayMs: 1_000, catchUpMs });
  }

  it('counts the attempt of a lost instance, unless that was shutting down', () => {
    const current = { ...run, attempts: 3, token: '1' };
    expect(next({ current }).record.runs).toMatchObject([{ outcome: 'failed' }]);
    expect(next({ current: { ...current, isStopping: true } }).record.current).toMatchObject({ attempts: 2 });
  });

  it('retries during a pause only a run that was requested since the last call of pause', () => {
    const paused = { pausedAt: dueMs - 1, pauseId: '7' };
    expect(next({ current: run }, paused)).toMatchObject({ record: { current: run }, wakeAt: Infinity });
    const { current } = next({ current: run }, { ...paused, requestedAt: nowMs }).record;
    expect(next({ current }, paused).wakeAt).toBeUndefined();
    expect(next({ current }, { ...paused, pauseId: '8' }).wakeAt).toBe(Infinity);
  });

  it('counts catchUpMs for a repeated time from its first attempt', () => {
    const { record } = next({ current: { scheduledAt: dueMs, attempts: 0, isRetry: true } }, {}, 1_000);
    const { current } = startAttempt(record, { startedAt: nowMs });
    expect(next({ current }, { nowMs: nowMs + 1_000 }, 1_000).wakeAt).toBeUndefined();
    expect(next({ current }, { nowMs: nowMs + 1_001 }, 1_000).record.runs).toMatchObject([{ outcome: 'failed' }]);
  });

  it('runs no time of a pause that began while the clock was ahead', () => {
    const until = dueMs + 25 * HOUR_MS;
    const clockStep = { from: dueMs, to: until - 120_000 };
    const { record } = next(
      { clockStep },
      { nowMs: until, pauses: [{ name: '', from: at('2028-01-01T00:00'), until }] },
    );
    expect(record).toMatchObject({ runs: [{ reason: 'paused' }], nextAt: dueMs + 48 * HOUR_MS });
  });

  it.each([
    ['a clock that was behind', 60_001, 'skipped'],
    ['a leader that was only slightly behind', 60_000, undefined],
  ])('extends only a pause that ended long before its start: %s', (_, behindMs, outcome) => {
    const from = dueMs - 1;
    const { record } = next({ plannedAt: from }, { pauses: [{ name: '', from, until: from - behindMs }] });
    expect(record.runs[0]?.outcome).toBe(outcome);
  });

  it('keeps a time that was due before a pause of no duration', () => {
    const { record } = next({ plannedAt: dueMs - 1 }, { pauses: [{ name: '', from: nowMs, until: nowMs }] });
    expect(record).toMatchObject({ runs: [], current: { scheduledAt: dueMs } });
  });

  it.each([
    ['succeeded', dueMs, 60_001, false],
    ['succeeded', dueMs, 60_000, true],
    ['succeeded', dueMs - 1, 60_001, true],
    ['failed', dueMs, 60_001, true],
  ] as const)(
    'after a run that %s for %i, starts a time that is %i ms late: %s',
    (outcome, scheduledAt, lateMs, starts) => {
      const { wakeAt } = next({ dueAt: dueMs, runs: [{ ...run, outcome, scheduledAt }] }, { nowMs: dueMs + lateMs });
      expect(wakeAt === undefined).toBe(starts);
    },
  );

  it('restores no last success from a failure, from the future, or without a repeat', () => {
    const repeat = { ...run, outcome: 'succeeded', scheduledAt: 5, isRetry: true } as const;
    const lists: JobRecord['runs'][] = [
      [{ ...run, outcome: 'failed' }, repeat],
      [{ ...repeat, scheduledAt: nowMs }, repeat],
      [{ ...run, outcome: 'succeeded' }],
    ];
    for (const runs of lists) expect(next({ runs, lastSuccessAt: 5 }).record.lastSuccessAt).toBe(5);
  });

  it.each([
    [{}, dueMs],
    [{ isManual: true }, nowMs],
  ])('replaces a last success in the future only after a scheduled run: %j', (flags, lastSuccessAt) => {
    const { record } = next({ current: { ...run, ...flags }, lastSuccessAt: nowMs });
    const policy = { attempts: 1, retryDelayMs: 0, catchUpMs: Infinity };
    expect(endAttempt(record, { kind: 'succeeded' }, nowMs, policy)).toMatchObject({ lastSuccessAt });
  });

  it('lists the repeat of a late time after its skip', () => {
    const runs = [{ ...run, outcome: 'skipped', reason: 'late' }] as const;
    const { record } = next({ runs, current: { ...run, attempts: 3, token: '1', isRetry: true } });
    expect(record.runs.map(({ outcome }) => outcome)).toEqual(['skipped', 'failed']);
  });

  it('gives a manual run no time before the plan, even if the leader is a year behind', () => {
    const behind = { nowMs: at('2026-01-01T00:00'), requestedAt: 0 };
    expect(next({}, behind).record.current?.scheduledAt).toBe(dueMs);
  });

  it('restores the last success after an instance of 0.6 has repeated an earlier time', () => {
    const success = { ...run, outcome: 'succeeded' } as const;
    const runs = [success, { ...success, scheduledAt: 5, isRetry: true }];
    expect(next({ runs, lastSuccessAt: 5 }).record.lastSuccessAt).toBe(dueMs);
  });

  it('does not retry after catchUpMs', () => {
    expect(next({ current: run }, {}, HOUR_MS - 1).record.runs).toMatchObject([{ outcome: 'failed' }]);
  });

  it('waits for a retry for at most an hour, and not after a request', () => {
    const current = { ...run, retryAt: nowMs + HOUR_MS };
    expect(next({ current }).wakeAt).toBe(current.retryAt);
    expect(next({ current }, { nowMs: nowMs - 1 }).wakeAt).toBeUndefined();
    expect(next({ current }, { requestedAt: nowMs }).wakeAt).toBeUndefined();
  });

  it('serves a request with the due time, or else with a manual run, even in a pause', () => {
    const request = { requestedAt: nowMs, pausedAt: nowMs };
    expect(next({ dueAt: dueMs }, request).record.current).toEqual({ scheduledAt: dueMs, attempts: 0 });
    expect(next({}, request).record.current).toEqual({ scheduledAt: nowMs, attempts: 0, isManual: true });
  });

  it('records a past pause although a run is open, because the write deletes its znode', () => {
    const until = dueMs + 25 * HOUR_MS;
    const { record } = next({ current: run }, { nowMs: until, pauses: [{ name: '', from: nowMs, until }] });
    expect(record.runs).toMatchObject([{ scheduledAt: dueMs + 24 * HOUR_MS, reason: 'paused' }]);
  });

  it('drops only the future times of a plan that a wrong clock has made', () => {
    const plannedAt = at('2028-01-01T03:00');
    const clockStep = { from: plannedAt, to: nowMs - 120_000 };
    expect(next({ plannedAt, clockStep, current: run }).record.current).toEqual(run);
    expect(next({ plannedAt, clockStep, dueAt: dueMs }).record.current?.scheduledAt).toBe(dueMs);
    for (const fields of [{ dueAt: clockStep.to }, { current: { ...run, scheduledAt: clockStep.to } }])
      expect(next({ plannedAt, clockStep, ...fields }).record.current?.scheduledAt).toBe(clockStep.to);
    expect(next({ plannedAt, clockStep, dueAt: plannedAt }).record.current).toBeUndefined();
  });

  it('runs the time of an unknown zone neither early nor never', () => {
    const instances = [instance('0 3 * * *', '2027-01-01T03:30')];
    expect(next({ timeZone: 'Europe/New', nextAt: nowMs + 1 }, { instances }).record.current).toBeUndefined();
    expect(next({ timeZone: 'Europe/New', nextAt: nowMs }, { instances }).record.current).toBeDefined();
  });

  it.each([{ cron: '0 4 * * *' }, { timeZone: 'Etc/GMT+1' }])('follows %o from its deploy or rollback on', (change) => {
    const old = instance('0 3 * * *', '2027-01-01T01:00');
    const deployed = { ...instance('0 3 * * *', '2027-01-01T03:30'), ...change };
    expect(next({}, { instances: [old, deployed] }).record.current?.scheduledAt).toBe(nowMs);
    expect(next({}, { instances: [{ ...old, ...change }] }).wakeAt).toBe(nowMs + 24 * HOUR_MS);
  });
});

it('the last success before a run is no failure, and outlasts the list of runs', () => {
  const record = newRecord({ cron: '* * * * *', timeZone: 'UTC' });
  const outcomes = ['succeeded', 'failed', 'succeeded'] as const;
  const runs = outcomes.map((outcome, scheduledAt) => ({ outcome, scheduledAt, attempts: 1 }));
  expect(lastSuccessBefore({ ...record, lastSuccessAt: 2, runs }, 2)).toBe(0);
  expect(lastSuccessBefore({ ...record, lastSuccessAt: 2 }, 3)).toBe(2);
  expect(lastSuccessBefore({ ...record, lastSuccessAt: 2 }, 2)).toBeUndefined();
});

it('a job that shuts its instances down fails in the end', () => {
  const job = new Job('0 3 * * *', '2027-01-01T00:00');
  job.policy.retryDelayMs = 0;
  expect(job.wake(at('2027-01-01T03:00'), {}, { kind: 'stopped' })).toHaveLength(103);
  expect(job.record.runs).toMatchObject([{ outcome: 'failed' }]);
});

it.each([
  ['2027-01-01T03:00:30', false, []],
  ['2027-01-01T03:02', false, ['overdue']],
  ['2026-01-01T00:00', false, ['overdue']],
  ['2027-01-01T09:00', true, []],
  ['2027-01-02T03:02', true, ['overdue']],
])('at %s, a job for 3:00 (retrying: %s) has the problems %j', (now, isRetrying, kinds) => {
  const job = new Job('0 3 * * *', '2027-01-01T00:00');
  job.wake();
  for (const ms of isRetrying ? [job.wakeAt, at(now)] : []) job.wake(ms, {}, { kind: 'failed', error: 'no' });
  const stat = { mtime: isRetrying ? at(now) : 0 };
  const znodes = { text: JSON.stringify(job.record), stat, instances: [{}], pauses: [] } as unknown as JobZnodes;
  expect(jobStatusOf('job', '/job', znodes, at(now)).problems.map(({ kind }) => kind)).toEqual(kinds);
});

it.each([
  ['0 3 * * *', '00:00:30', []],
  ['0 3 * * *', '00:02', ['overdue']],
  ['0 3 * * *', '03:02', ['overdue']],
  ['a later syntax', '03:02', ['overdue']],
])('a job for %s that nobody has planned has at %s the problems %j', (cron, now, kinds) => {
  const [stat, instances] = [{ mtime: at('2027-01-01T00:00') }, [instance(cron, '2027-01-01T00:00')]];
  for (const text of ['', JSON.stringify(newRecord(instances[0]!))]) {
    const znodes = { text, stat, instances, pauses: [] } as unknown as JobZnodes;
    expect(jobStatusOf('job', '/job', znodes, at(`2027-01-01T${now}`)).problems.map(({ kind }) => kind)).toEqual(kinds);
  }
});

it('a record that was written while the clock was ahead does not hide an overdue run', () => {
  const job = new Job('0 3 * * *', '2027-01-01T00:00');
  job.wake();
  const stat = { mtime: at('2028-01-01T00:00') };
  const znodes = { text: JSON.stringify(job.record), stat, instances: [{}], pauses: [] } as unknown as JobZnodes;
  expect(jobStatusOf('job', '/job', znodes, at('2027-01-01T04:00')).problems).toMatchObject([{ kind: 'overdue' }]);
});

it('retries back off, and the record stays small', () => {
  const job = new Job('0 3 * * *', '2027-01-01T00:00');
  const offsets = Array.from({ length: 300 }, () => {
    job.wake(job.wakeAt, {}, { kind: 'failed', error: 'x'.repeat(100_000) });
    return job.wakeAt - at('2027-01-01T03:00');
  });
  expect(offsets.slice(0, 4)).toEqual([0, 1_000, 3_000, 86_400_000]);
  expect(JSON.stringify(job.record).length).toBeLessThan(15_000);
});

it.each([
  ['null', 'is damaged'],
  ['{"format":1,"cron":"* * * * *","timeZone":"UTC","runs":[null]}', 'is damaged'],
  ['{"format":1,"cron":"* * * * *","timeZone":"UTC","runs":[],"nextAt":"soon"}', 'is damaged'],
  ['{"format":2}', 'newer format 2'],
])('the record %s is refused', (text, message) => {
  expect(() => parseRecord(text, '/job')).toThrow(message);
});
