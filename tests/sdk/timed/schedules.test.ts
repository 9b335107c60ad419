import { schedule, scheduleEach, Schedules } from '@zkl/client-sdk';
import { expect, vi } from 'vitest';
import { RARELY, storeJob } from '../../support/stored-job.ts';
import { refusal, timedTests } from './timed-test.ts';

const it = timedTests();

it('invalid arguments are refused', async ({ admin }) => {
  await storeJob(admin, '/job', { runs: [{ scheduledAt: 0, attempts: 1, outcome: 'failed' }] });
  const [jobs, unknown] = [new Schedules(admin, '/'), { consistency: 'linearizable' } as never];
  const calls: (() => unknown)[] = [
    () => new Schedules('/' as never),
    () => jobs.list(unknown),
    () => jobs.get('job', unknown),
    () => jobs.get(' '),
    () => jobs.get(1 as never),
    () => jobs.retry('job', unknown),
    () => jobs.retry('job', { scheduledAt: 0 as never }),
    () => schedule('/' as never, 'job', { cron: RARELY }, vi.fn()),
    () => schedule(admin, 1 as never, { cron: RARELY }, vi.fn()),
    () => schedule(admin, 'job', { cron: RARELY }, undefined as never),
    () => schedule(admin, 'job', { cron: RARELY, sessionTimeoutMs: 0 }, vi.fn()),
    () => scheduleEach('/' as never, 'jobs', {}, vi.fn()),
    () => scheduleEach(admin, 'jobs', { cron: RARELY } as never, vi.fn()),
    () => scheduleEach(admin, 'jobs', { sessionTimeoutMs: 0 }, vi.fn()),
    ...[null, undefined].flatMap((options) => [
      () => schedule(admin, 'job', options as never, vi.fn()),
      () => scheduleEach(admin, 'jobs', options as never, vi.fn()),
    ]),
  ];
  for (const call of calls)
    await expect(Promise.resolve().then(call), String(call)).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
});

it('the list has only jobs, also at the root', async ({ admin }) => {
  await admin.put('/a/runners/lock-0000000000', '');
  for (const path of ['/b', '/a/c']) await storeJob(admin, path);
  expect(await new Schedules(admin, '/').list()).toMatchObject([{ name: 'a/c' }, { name: 'b' }]);
  expect(await new Schedules(admin).list()).toEqual([]);
  await expect(new Schedules(admin).get('b')).rejects.toMatchObject({ code: 'NO_NODE' });
});

it('the pause of a job is seen behind a page of other children', { tags: 'slow' }, async ({ admin }) => {
  await storeJob(admin, '/job');
  const jobs = new Schedules(admin, '/');
  await jobs.pause('job');
  const paused = await jobs.get('job');
  await Promise.all(Array.from({ length: 1_000 }, (_, at) => admin.create(`/job/a-${at}`)));
  expect(await jobs.get('job')).toEqual(paused);
});

it('only a valid ephemeral znode counts as an instance', async ({ admin }) => {
  await storeJob(admin, '/job');
  const [session, valid] = [await admin.session(), { name: 'valid', cron: RARELY, timeZone: 'UTC' }];
  await admin.create('/job/instances/copied', JSON.stringify(valid));
  for (const change of [{}, { name: 1 }, { cron: 1 }, { timeZone: 1 }])
    await session.create('/job/instances/', JSON.stringify({ ...valid, ...change }), { mode: 'ephemeralSequential' });
  expect((await new Schedules(admin, '/').get('job')).instances).toEqual(['valid']);
});

it('a pause cancels a request', async ({ admin }) => {
  await storeJob(admin, '/job');
  const jobs = new Schedules(admin, '/');
  await jobs.runNow('job');
  expect(await jobs.get('job')).toMatchObject({ isRequested: true, isPaused: false });
  await jobs.pause('job');
  expect(await jobs.get('job')).toMatchObject({ isRequested: false, isPaused: true });
});

it('a failed read is not taken for a missing job, but remove needs no right to list', async ({ admin }) => {
  await storeJob(admin, '/job');
  const jobs = new Schedules(admin, '/');
  let error = refusal('TIMEOUT');
  vi.spyOn(admin, 'multiRead').mockResolvedValue({ answers: [{ kind: 'failed', error }] } as never);
  vi.spyOn(admin, 'children').mockImplementation(() => {
    throw error;
  });
  await expect(jobs.get('job')).rejects.toBe(error);
  await expect(jobs.list()).rejects.toBe(error);
  await expect(jobs.remove('job')).rejects.toBe(error);
  error = refusal('NO_AUTH');
  await jobs.remove('job');
  expect(await admin.exists('/job')).toBeUndefined();
});

it('remove ends although the children of the job change after each of its reads', async ({ admin, client }) => {
  await storeJob(admin, '/job');
  const own = client();
  const reads = vi.spyOn(own, 'exists').mockImplementation(async (path) => {
    expect(reads.mock.calls.length).toBeLessThan(20);
    return await admin.exists(path).finally(() => new Schedules(admin, '/').resume('job'));
  });
  await new Schedules(own, '/').remove('job');
  expect(await admin.exists('/job')).toBeUndefined();
});

it('a job can be removed together with the one below it', async ({ admin }) => {
  await storeJob(admin, '/job');
  await storeJob(admin, '/job/inner');
  const jobs = new Schedules(admin, '/');
  await Promise.all([jobs.remove('job/inner'), jobs.remove('job')]);
  expect(await admin.exists('/job')).toBeUndefined();
});
