import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { schedule, Schedules, type ScheduledRun, type ScheduleOptions } from '@zkl/client-sdk';
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { NEVER_MS, until } from '../../support/until.ts';
import { Fixture } from '../contract/fixture.ts';

const RARELY = '0 0 29 2 *';
const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());

let fixture: Fixture;
let jobs: Schedules;
beforeEach(async () => {
  fixture = await Fixture.create(cluster.endpoints);
  jobs = new Schedules(fixture.client());
});
afterEach(() => fixture[Symbol.asyncDispose]());

async function start(name: string, fn: (run: ScheduledRun) => unknown, options: Partial<ScheduleOptions> = {}) {
  const client = fixture.client({ name, drainTimeoutMs: 20 });
  const job = schedule(client, 'job', { cron: RARELY, retryDelayMs: 1, ...options }, fn);
  await job.ready;
  return { client, job };
}

const untilOutcome = (outcome: string) =>
  until(outcome, () => jobs.get('job').then((job) => job.runs[0]?.outcome === outcome && job));
const untilProblem = (kind: string) =>
  until(kind, async () => (await jobs.get('job')).problems.some((problem) => problem.kind === kind));

it.each([
  ['a', { cron: '61 * * * *' }, /"61 \* \* \* \*".*minute/],
  ['a', { cron: '0 0 30 2 *' }, /matches no date/],
  ['a', { cron: '2030-01-01T00:00' }, /Invalid cron expression/],
  ['a', {}, /Invalid cron expression: undefined/],
  ['a', { cron: RARELY, timeZone: 'Berlin' }, /Unknown time zone: "Berlin"/],
  ['a', { cron: RARELY, timezone: 'UTC' }, /no option "timezone"/],
  ['a', { cron: RARELY, attempts: 0 }, /Invalid attempts/],
  ['a/b', { cron: RARELY }, /has a slash/],
  ['..', { cron: RARELY }, /job name/],
])('schedule(%j, %j) throws at the call', (name, options, message) => {
  expect(() => schedule(fixture.client(), name, options as ScheduleOptions, vi.fn())).toThrow(message);
});

it('retries a failure on another instance, a bounded number of times, and keeps its error', async () => {
  const calls: string[] = [];
  for (const name of ['a', 'b'])
    await start(name, ({ attempt }) => {
      calls.push(`${name}${attempt}`);
      throw new Error('fetch failed', { cause: new Error('refused') });
    });
  await jobs.runNow('job');
  const job = await untilOutcome('failed');
  const [first, second] = calls[0] === 'a1' ? ['a', 'b'] : ['b', 'a'];
  expect(job).toMatchObject({
    instances: ['a', 'b'],
    runs: [{ attempts: 3, instance: first, error: 'fetch failed: refused', isManual: true }],
    problems: [{ kind: 'failed' }],
  });
  expect(calls).toEqual([`${first}1`, `${second}2`, `${first}3`]);
  expect(fixture.lines.filter(({ event }) => event === 'job_failed')).toHaveLength(3);
});

it.each(['client', 'job'] as const)('makes up a run that closing the %s interrupted, at no attempt', async (what) => {
  const started = Promise.withResolvers<Date>();
  const old = await start('old', (run) => (started.resolve(run.scheduledAt), once(run.signal, 'abort')), {
    attempts: 1,
  });
  await jobs.runNow('job');
  const scheduledAt = await started.promise;
  await old[what].close();
  await untilProblem('noInstance');
  await start('new', vi.fn(), { attempts: 1 });
  expect((await untilOutcome('succeeded')).runs).toMatchObject([{ scheduledAt, attempts: 1, instance: 'new' }]);
});

it.each([
  ['during a shutdown', true, 'succeeded'],
  ['otherwise', false, 'failed'],
])(
  'an instance that is lost %s (closing: %s) leaves a single attempt %s',
  { tags: 'slow' },
  async (_, isClosing, outcome) => {
    const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const { client } = await start('old', () => (started.resolve(), finished.promise), { attempts: 1 });
    await jobs.runNow('job');
    await started.promise;
    await start('new', vi.fn(), { attempts: 1 });
    if (isClosing) {
      await client.close();
      await until(async () => (await client.get('/schedules/job')).text().includes('isStopping'));
    }
    await client.delete('/schedules/job/runners/lock-0000000000');
    const { runs } = await untilOutcome(outcome);
    finished.resolve();
    await client.close();
    await until(async () => (await jobs.get('job')).instances.length === 1);
    expect((await jobs.get('job')).runs, 'the old instance is fenced').toEqual(runs);
  },
);

it('repeats the time that failed, also during a pause', async () => {
  const times: Date[] = [];
  const work = ({ scheduledAt }: ScheduledRun) => times.push(scheduledAt) <= 3 && Promise.reject(new Error('no'));
  await start('a', work, { attempts: 2 });
  await expect(jobs.retry('job')).rejects.toMatchObject({ code: 'BAD_ARGUMENTS', outcome: 'rejected' });
  await jobs.runNow('job');
  await untilProblem('failed');
  await jobs.pause('job');
  const repeated = await jobs.retry('job');
  expect(await untilOutcome('succeeded')).toMatchObject({
    problems: [],
    runs: [{ isRetry: true, attempts: 2 }, { outcome: 'failed' }],
  });
  expect(times).toEqual([repeated, repeated, repeated, repeated]);
});

it('a second pause holds the attempts of a run that was requested during the first', async () => {
  const [started, failing] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const work = vi.fn(() => (started.resolve(), failing.promise));
  const { client } = await start('a', work, { retryDelayMs: 0 });
  await jobs.pause('job');
  await jobs.runNow('job');
  await started.promise;
  await jobs.pause('job');
  failing.reject(new Error('no'));
  await untilOutcome('waiting');
  // The runner has planned again once the record has the expression of a further instance.
  await start('b', work, { cron: '0 1 29 2 *' });
  await until(async () => (await jobs.get('job')).cron !== RARELY);
  await client.close();
  expect(work).toHaveBeenCalledOnce();
});

it('spreads jobs over instances that start one after another', { tags: 'slow' }, async () => {
  const names = Array.from({ length: 60 }, (_, index) => `job-${index}`);
  const ran: string[] = [];
  for (const name of ['a', 'b', 'c']) {
    const client = fixture.client({ name });
    await Promise.all(names.map((job) => schedule(client, job, { cron: RARELY }, () => ran.push(name)).ready));
  }
  for (const count of [60, 120, 180]) {
    await Promise.all(names.map((job) => jobs.runNow(job)));
    await until(() => ran.length === count);
    for (const name of ['a', 'b', 'c'])
      expect(ran.slice(-60).filter((each) => each === name).length).toBeGreaterThan(4);
  }
});

it('rejoins the queue before it passes its turn on, so that no instance can overtake it', async () => {
  const client = fixture.client();
  const session = await client.session();
  const data = JSON.stringify({ name: 'other', cron: RARELY, timeZone: 'UTC' });
  // The hash picks the other instance for every second job.
  for (let index = 0; ; index += 1) {
    const path = `/schedules/job-${index}`;
    const fn = vi.fn();
    await schedule(client, `job-${index}`, { cron: RARELY }, fn).ready;
    await session.create(`${path}/instances/instance-`, data, { mode: 'ephemeralSequential' });
    const { stat } = await session.create(`${path}/runners/lock-`, 'other', { mode: 'ephemeralSequential' });
    const queue = client.watch(`${path}/runners`, {
      scope: 'subtree',
      types: ['created', 'deleted'],
      from: stat.czxid,
    });
    await jobs.runNow(`job-${index}`);
    const first = await queue[Symbol.asyncIterator]().next();
    if (fn.mock.calls.length > 0) continue;
    expect(first).toMatchObject({ value: { type: 'created' } });
    return;
  }
});

it('runs a job although the chosen instance never joins its queue', { tags: 'slow' }, async () => {
  const { client } = await start('a', vi.fn());
  const session = await client.session();
  const data = JSON.stringify({ name: 'absent', cron: RARELY, timeZone: 'UTC' });
  const create = () => session.create('/schedules/job/instances/instance-', data, { mode: 'ephemeralSequential' });
  await Promise.all(Array.from({ length: 100 }, create));
  await jobs.runNow('job');
  await untilOutcome('succeeded');
});

it('aborts a run at its timeout', async () => {
  await start('a', ({ signal }) => sleep(NEVER_MS, undefined, { signal }), { timeoutMs: 5, attempts: 1 });
  await jobs.runNow('job');
  expect((await untilOutcome('failed')).runs[0]?.error).toBe('The run took over 5 ms');
});

it('shows a run that ignores its timeout as overdue, and records it despite commands', async () => {
  const finished = Promise.withResolvers<void>();
  await start('a', () => finished.promise, { timeoutMs: 5 });
  await jobs.runNow('job');
  await untilProblem('overdue');
  await jobs.pause('job');
  await jobs.runNow('job');
  finished.resolve();
  await until(async () => (await jobs.get('job')).runs.length === 2);
  expect(await untilOutcome('succeeded')).toMatchObject({ isPaused: true, isRequested: false, nextAt: undefined });
  await jobs.resume('job');
  expect((await jobs.get('job')).nextAt?.toISOString()).toContain('-02-29T00:00');
});

it("takes both ends of a pause from the cluster's clock, and not from the operator's", async () => {
  await (await start('a', vi.fn())).client.close();
  // The server runs in this process, so the clock is wrong only within the operator's calls.
  const [errorMs, trueMs] = [new AsyncLocalStorage<number>(), Date.now];
  using _ = vi.spyOn(Date, 'now').mockImplementation(() => trueMs() + (errorMs.getStore() ?? 0));
  const startMs = trueMs();
  await errorMs.run(-3_600_000, () => jobs.pause('job'));
  await errorMs.run(3_600_000, () => jobs.resume('job'));
  errorMs.disable();
  const reader = fixture.client();
  const { children } = await reader.listChildren('/schedules/job');
  const stored = await reader.get(children.find(({ name }) => name.startsWith('resumed-'))!.path);
  const pause = JSON.parse(stored.text()) as { from: number; until: number };
  const times = [startMs, pause.from, pause.until, trueMs()];
  expect(times).toEqual(times.toSorted((a, b) => a - b));
});

it('follows the expression of a deploy, and of its rollback', { tags: 'slow' }, async () => {
  await start('old', vi.fn());
  const { client } = await start('new', vi.fn(), { cron: '* * * * * *' });
  await untilOutcome('succeeded');
  await client.close();
  await until(async () => (await jobs.get('job')).cron === RARELY);
});

it('lists and controls the jobs in subfolders, also below another job', { tags: 'slow' }, async () => {
  for (const path of ['/schedules/b/eu', '/schedules/job', '/schedules/a', '/schedules'])
    await start('a', vi.fn(), { path });
  const names = (await jobs.list()).map(({ name }) => name);
  expect(names).toEqual(['a/job', 'b/eu/job', 'job', 'job/job']);
  for (const name of names) {
    await jobs.pause(name);
    await jobs.runNow(name);
    await until(async () => (await jobs.get(name)).lastSuccessAt);
    await jobs.resume(name);
  }
  await expect(jobs.pause('b/eu')).rejects.toThrow('There is no job "b/eu"');
  for (const name of ['../job', 'a//job', '/job', 'a/'])
    await expect(jobs.get(name)).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
});

it('shows the expression of each instance, and records since when they differ', async () => {
  const { client } = await start('billing', vi.fn());
  await start('shop', vi.fn(), { timeZone: 'Asia/Tokyo' });
  await until(async () => (await client.get('/schedules/job')).text().includes('"disagreement":{"since":'));
  expect(await jobs.get('job')).toMatchObject({
    instances: ['billing', 'shop'],
    expressions: [
      { cron: RARELY, timeZone: 'UTC', instances: ['billing'] },
      { cron: RARELY, timeZone: 'Asia/Tokyo', instances: ['shop'] },
    ],
    problems: [],
  });
});

it('removes only a job, and only without instances', async () => {
  const { client, job } = await start('a', vi.fn());
  await client.put('/schedules/other', 'data');
  await expect(jobs.remove('other')).rejects.toThrow('There is no job "other"');
  await expect(jobs.remove('job')).rejects.toMatchObject({ code: 'NOT_EMPTY' });
  await job.close();
  await jobs.remove('job');
  expect(await jobs.list()).toEqual([]);
});

it('does not remove a job together with the jobs below it', async () => {
  const { job } = await start('a', vi.fn());
  await start('b', vi.fn(), { path: '/schedules/job' });
  await job.close();
  await expect(jobs.remove('job')).rejects.toThrow('the job "job/job" is below it');
  expect(await jobs.list()).toHaveLength(2);
});

it('leaves a damaged record alone, reports it, and continues after a reset', { tags: 'slow' }, async () => {
  const { client } = await start('a', vi.fn());
  await client.set('/schedules/job', '{"format":1,');
  await jobs.runNow('job');
  await Promise.all([untilProblem('damaged'), fixture.logged('recipe_failed')]);
  expect((await client.get('/schedules/job')).text()).toBe('{"format":1,');
  await client.set('/schedules/job', '');
  await untilOutcome('succeeded');
});

it('creates a job again whose znodes were deleted', { tags: 'slow' }, async () => {
  const { client } = await start('a', vi.fn());
  await client.deleteRecursive('/schedules');
  await until(async () => (await jobs.list())[0]?.nextAt);
});
