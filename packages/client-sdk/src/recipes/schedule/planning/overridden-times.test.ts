import { sample } from '@zkl/dev-tools/sample';
import { seedRange } from '@zkl/dev-tools/seeds';
import { describe, expect, it } from 'vitest';
import { openFailure } from '../admin/retry-rules.ts';
import type { Stat } from '../../../base/api/results.ts';
import { newRecord, parseRecord, type EndedRun, type Expression, type JobRecord } from '../record/job-record.ts';
import type { JobInstance, Pause } from '../record/job-znodes.ts';
import { skipOverriddenTimes } from './overridden-times.ts';
import { endAttempt, plan, startAttempt } from './plan.ts';
import { timetableOf } from '../cron/timetable.ts';

const MINUTE_MS = 60_000;
const DAY_START_MS = Date.UTC(2027, 0, 1);
const POLICY = { attempts: 2, retryDelayMs: 5 * MINUTE_MS, catchUpMs: Infinity };

const at = (time: string): number => Date.parse(`2027-01-01T${time}Z`);
const clock = (ms: number): string => new Date(ms).toISOString().slice(11, 16);
const utc = (cron: string): Expression => ({ cron, timeZone: 'UTC' });
const DAILY = utc('0 3 * * *');
const TOKYO = { ...DAILY, timeZone: 'Asia/Tokyo' };

/** A job's znodes, and a runner that applies the plan on request. */
class Job {
  readonly instances: JobInstance[] = [];
  /** The times of all first attempts, except for manual ones. */
  readonly started: number[] = [];
  /** Each outcome that the record has had, as JSON. */
  readonly outcomes = new Set<string>();
  record: JobRecord;
  nowMs = DAY_START_MS;
  pausedAt: number | undefined;
  pauses: (Pause & { name: string })[] = [];
  requestedAt: number | undefined;
  fails = (): boolean => false;
  #mtime = DAY_START_MS;

  constructor(expression: Expression) {
    this.record = newRecord(expression);
    this.join(expression).serve();
  }

  /** The record's outcomes, such as `03:00 succeeded`. */
  get summary(): string[] {
    return this.record.runs.map(({ scheduledAt, until = scheduledAt, outcome, reason = outcome }) =>
      [...new Set([clock(scheduledAt), clock(until), reason])].join(' '),
    );
  }

  /** Lets the runner work until the time, unless it is down. */
  until(time: string, isDown = false): this {
    for (; this.nowMs < at(time); this.nowMs += MINUTE_MS) if (!isDown) this.serve();
    return isDown ? this : this.serve();
  }

  join(expression: Expression): this {
    this.instances.push({ name: '', ...expression, stat: { ctime: this.nowMs } as Stat });
    return this;
  }

  leave(index = -1): this {
    this.instances.splice(index, 1);
    return this;
  }

  pause(): this {
    this.pausedAt ??= this.nowMs;
    return this;
  }

  resume(): this {
    if (this.pausedAt !== undefined) this.pauses.push({ name: '', from: this.pausedAt, until: this.nowMs });
    this.pausedAt = undefined;
    return this;
  }

  serve(): this {
    const { instances, nowMs, pausedAt, pauses, requestedAt } = this;
    const stat = { ctime: DAY_START_MS, mtime: this.#mtime } as Stat;
    const situation = { stat, instances, nowMs, localMs: nowMs, pausedAt, pauseId: undefined, pauses, requestedAt };
    const { record, wakeAt, isOnHold } = plan(this.record, situation, POLICY);
    const hasCommands = isOnHold !== true && pauses.length > 0;
    if (hasCommands) this.pauses = [];
    if (hasCommands || JSON.stringify(record) !== JSON.stringify(this.record)) this.#write(record);
    if (wakeAt !== undefined) return this;
    const { scheduledAt, attempts, isManual } = record.current!;
    if (attempts === 0 && isManual !== true) this.started.push(scheduledAt);
    this.requestedAt = undefined;
    const result = this.fails() ? ({ kind: 'failed', error: 'no' } as const) : ({ kind: 'succeeded' } as const);
    this.#write(endAttempt(startAttempt(record, { token: '1' }), result, nowMs, POLICY));
    return this.serve();
  }

  #write(record: JobRecord): void {
    this.record = parseRecord(JSON.stringify(record), '/job')!;
    this.#mtime = this.nowMs;
    for (const run of record.runs) this.outcomes.add(JSON.stringify(run));
  }
}

/** A service whose expression is overridden from the time on. */
const overridden = (time: string, by: Expression = TOKYO, own = DAILY): Job =>
  new Job(own).until(time).join(by).serve();

describe("a service's time, when a newer instance with another expression has left,", () => {
  it('is skipped, and is followed by the next', () => {
    const job = overridden('02:50').until('03:10').leave().until('04:00');
    expect([job.summary, job.record.nextAt]).toEqual([['03:00 missed'], at('03:00') + 86_400_000]);
  });

  it('leaves one run for the day, if the other returns before its own time', () => {
    const moved = utc('0 4 * * *');
    const job = overridden('02:50', moved).until('03:10').leave().until('03:15').join(moved).until('05:00');
    expect([job.started, job.summary]).toEqual([[at('04:00')], ['03:00 missed', '04:00 succeeded']]);
  });

  it('is one entry with the others', () => {
    const job = overridden('00:01', TOKYO, utc('*/10 * * * *')).until('00:30').leave().serve();
    expect(job.summary).toEqual(['00:10 00:30 missed']);
  });

  it('is recorded if the service has started another instance meanwhile', () => {
    expect(overridden('02:50').until('03:10').join(DAILY).serve().summary).toEqual(['03:00 missed']);
  });

  it('is a failure until the job has succeeded again', () => {
    const job = overridden('02:50').until('03:10').leave().serve();
    expect(openFailure(job.record.runs)?.scheduledAt).toBe(at('03:00'));
    job.requestedAt = job.nowMs;
    expect(openFailure(job.until('03:20').record.runs)).toBeUndefined();
  });

  it('is recorded after a manual run, and after a time of the service before the other came', () => {
    const job = overridden('02:50', TOKYO, utc('0 2,3 * * *')).until('02:55');
    job.requestedAt = job.nowMs;
    job.until('03:10').leave().serve();
    expect(job.summary).toEqual(['02:00 succeeded', '02:55 succeeded', '03:00 missed']);
  });

  it('is recorded although the other had a time just as the service registered', () => {
    const job = new Job(utc('50 2 * * *')).until('02:50').join(DAILY).serve();
    job.until('02:55').join(TOKYO).until('03:10').leave().serve();
    expect(job.summary).toEqual(['02:50 succeeded', '03:00 missed']);
  });

  it('is recorded if this version does not know the zone of the other', () => {
    const job = overridden('02:50').until('03:10').leave();
    job.record = { ...job.record, timeZone: 'Europe/New' };
    expect(job.serve().summary).toEqual(['03:00 missed']);
  });

  it.each([
    ['55 2 * * *', ['02:55 succeeded', '03:00 missed']],
    ['5 3 * * *', ['03:00 missed', '03:05 succeeded']],
    ['0 3 * 1 *', ['03:00 succeeded']],
  ])('is recorded once if the other has run at %s', (cron, summary) => {
    expect(overridden('02:50', utc(cron)).until('03:10').leave().serve().summary).toEqual(summary);
  });

  it('is skipped with its cause if the time of the other is only due', () => {
    const job = overridden('02:50', utc('5 3 * * *')).until('03:10', true).leave().serve();
    expect(job.record.runs).toMatchObject([
      {
        scheduledAt: at('03:00'),
        attempts: 0,
        outcome: 'skipped',
        error: 'A newer instance had another expression or zone',
      },
      { scheduledAt: at('03:05') },
    ]);
  });

  it('is recorded between the times that both expressions have', () => {
    const job = overridden('00:01', utc('*/20 * * * *'), utc('*/5 * * * *')).until('00:31').leave().serve();
    expect(job.summary).toEqual(['00:05 00:15 missed', '00:20 succeeded', '00:25 00:30 missed']);
  });

  it('is not recorded from before the job began, if a clock that was far behind has dated its instance', () => {
    const job = new Job(TOKYO).until('01:00');
    job.nowMs -= 300 * 86_400_000;
    job.join(DAILY).join(TOKYO);
    job.nowMs = at('01:00');
    job.serve().leave().serve();
    expect([job.record.cron, job.record.timeZone, job.summary]).toEqual([DAILY.cron, 'UTC', []]);
  });

  it('does not run if it was in a pause, although the pause has left no trace', () => {
    const job = overridden('02:50').pause().until('03:05').resume().until('03:10').leave().serve();
    expect([job.started, job.summary]).toEqual([[], ['03:00 missed']]);
  });

  it('is skipped if it is the very moment of the return', () => {
    const job = overridden('02:50', utc('55 2 * * *')).until('03:00').leave().serve();
    expect(job.summary).toEqual(['02:55 succeeded', '03:00 missed']);
  });

  it('is not skipped if it has been due since before the other came', () => {
    const job = new Job(DAILY).until('03:02', true).pause().join(TOKYO).until('03:10').leave().serve();
    expect(job.resume().serve().summary).toEqual(['03:00 succeeded']);
  });

  it('does not run if the job is still paused', () => {
    const job = overridden('02:50').pause().until('03:10').leave().serve();
    expect(job.summary).toEqual(['03:00 missed']);
  });

  it('is not recorded again after the clock has gone back, and the other has come and gone twice', () => {
    const job = overridden('02:50').until('03:10').leave().serve();
    job.nowMs = at('02:55');
    job.join(TOKYO).until('03:15').leave().serve();
    expect(job.summary).toEqual(['03:00 missed']);
  });

  it('is recorded if the clock has gone back before the other instance was seen', () => {
    const job = new Job(DAILY).until('02:50').until('03:05', true).join(TOKYO);
    job.nowMs = at('02:55');
    expect(job.until('03:10').leave().serve().summary).toEqual(['03:00 missed']);
  });

  it('does not run again after the record was reset', () => {
    const job = new Job(TOKYO).join(DAILY).until('03:01');
    job.record = { ...newRecord(DAILY), plannedAt: job.nowMs };
    job.until('03:05').join(TOKYO).until('03:10').leave().serve();
    expect(job.started).toEqual([at('03:00')]);
  });

  it.each([false, true])('is not skipped if it has run and left the list, whose first is a retry: %s', (isRetry) => {
    const { record, instances, nowMs } = new Job(TOKYO).join(utc('* * * * *')).until('00:30');
    const runs = isRetry ? record.runs.with(0, { ...record.runs[0]!, scheduledAt: 0, isRetry }) : record.runs;
    const stat = { mtime: nowMs } as Stat;
    expect(skipOverriddenTimes({ ...record, runs }, nowMs, { instances, stat })).toEqual(runs);
  });

  it('is not added before the oldest of a full list, whatever was repeated', () => {
    const job = overridden('02:50', utc('1-59 * * * *'), utc('0 3,4 * * *')).until('04:05');
    const retry: EndedRun = { scheduledAt: at('02:51'), attempts: 1, outcome: 'succeeded', isRetry: true };
    job.record = { ...job.record, runs: [retry, ...job.record.runs.slice(2), retry] };
    const { summary } = job.leave().serve();
    expect(summary).toHaveLength(20);
    expect(summary.filter((each) => each.endsWith('missed'))).toEqual(['04:00 missed']);
    expect(summary.slice(-8, -5)).toEqual(['03:59 succeeded', '04:00 missed', '04:01 succeeded']);
  });
});

it('does not run a time of a recorded pause, if an instance that no runner has seen becomes the newest', () => {
  const job = new Job(DAILY).until('03:20').join(utc('30 3 * * *')).pause().until('03:31', true).resume();
  job.until('03:35', true).join(DAILY).until('03:40').leave().serve();
  expect(job.summary).toEqual(['03:00 succeeded', '03:30 missed']);
});

describe('a deliberate change adds no time in the past', () => {
  it('in a rolling deploy', () => {
    const job = overridden('02:30', utc('0 2 * * *')).until('03:30').leave(0).until('04:00');
    expect(job.summary).toEqual([]);
  });

  it('in a rollback that starts new instances', () => {
    const job = overridden('02:50').leave(0).until('03:10').join(DAILY).serve().leave(0).serve();
    expect(job.summary).toEqual([]);
  });
});

const EXPRESSIONS = [
  ...['0 * * * *', '20 * * * *', '*/20 * * * *', '*/7 * * * *', '0 2,3 * * *', '0 0 1 6 *'].map(utc),
  { cron: '0 * * * *', timeZone: 'Asia/Kolkata' },
  TOKYO,
];

function randomOf(seed: number) {
  let state = Math.imul(seed, 0x9e37_79b9);
  const fraction = () => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32;
  const between = (min: number, max: number) => min + Math.floor(fraction() * (max - min + 1));
  return { between, chance: (p: number) => fraction() < p, pick: <T>(all: T[]) => all[between(0, all.length - 1)]! };
}

/** Lets other instances come and go beside a service, amid commands, outages and failures. */
function runSeed(seed: number) {
  const random = randomOf(seed);
  const hasClockSteps = random.chance(0.3);
  const job = new Job(random.pick(EXPRESSIONS));
  job.fails = () => random.chance(0.2);
  /** Each expression, with the earliest time that the clock has shown since its registration. */
  const registered = [{ ...job.instances[0]!, sinceMs: job.nowMs }];
  const pauses: Pause[] = [];
  for (let step = 0, latestMs = 0; step < 40; step++) {
    job.nowMs += random.between(1, 12 * MINUTE_MS);
    latestMs = Math.max(latestMs, job.nowMs);
    // After a step back of over an hour, times run again by design.
    if (hasClockSteps && random.chance(0.1)) job.nowMs = latestMs - random.between(1, 60 * MINUTE_MS);
    for (const each of registered) each.sinceMs = Math.min(each.sinceMs, job.nowMs);
    if (random.chance(0.25))
      registered.push({ ...job.join(random.pick(EXPRESSIONS)).instances.at(-1)!, sinceMs: job.nowMs });
    if (random.chance(0.3) && job.instances.length > 1) job.leave(random.between(1, job.instances.length - 1));
    if (random.chance(0.05)) job.pause();
    else if (random.chance(0.3) && job.pausedAt !== undefined) pauses.push(job.resume().pauses.at(-1)!);
    if (random.chance(0.05)) job.requestedAt = job.nowMs;
    if (random.chance(0.8)) job.serve();
  }
  job.instances.length = 1;
  job.fails = () => false;
  job.nowMs += (hasClockSteps ? 61 : 1) * MINUTE_MS;
  if (job.pausedAt !== undefined) pauses.push(job.resume().pauses.at(-1)!);
  job.serve();
  job.nowMs += POLICY.retryDelayMs;
  return { job: job.serve(), registered, pauses, hasClockSteps };
}

it("of a service's times, none vanishes, runs twice, runs in a pause or precedes its instance", () => {
  for (const seed of seedRange(sample(15, 200, 10_000))) {
    const { job, registered, pauses, hasClockSteps } = runSeed(seed);
    const faults: string[] = [];
    const outcomes = [...job.outcomes].map((text) => JSON.parse(text) as EndedRun).filter((run) => !run.isManual);
    const countOf = (ms: number): number =>
      outcomes.filter(({ scheduledAt, until = scheduledAt }) => scheduledAt <= ms && ms <= until).length;
    if (new Set(job.started).size < job.started.length) faults.push('a time has run twice');
    for (const { scheduledAt: ms } of outcomes) {
      if (countOf(ms) > 1) faults.push(`${clock(ms)} is on record twice`);
      const isExpected = registered.some((each) => each.sinceMs < ms && timetableOf(each).after(ms - 1) === ms);
      if (!isExpected) faults.push(`${clock(ms)} was added in the past`);
    }
    for (const ms of hasClockSteps ? [] : job.started)
      if (pauses.some(({ from, until }) => from < ms && ms <= until)) faults.push(`${clock(ms)} ran in a pause`);
    const { runs, plannedAt } = job.record;
    const own = timetableOf(job.instances[0]!).next(
      runs.length < 20 ? DAY_START_MS : runs.find(({ isManual }) => !isManual)!.scheduledAt,
      100,
    );
    for (const ms of own) if (ms <= plannedAt! && countOf(ms) === 0) faults.push(`${clock(ms)} has vanished`);
    expect(faults, `seed ${seed}`).toEqual([]);
  }
});
