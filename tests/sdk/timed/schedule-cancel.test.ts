import { once } from 'node:events';
import { schedule, scheduleEach, Schedules, TimeoutError } from '@zkl/client-sdk';
import type { Client, ScheduledRun, ScheduleOptions } from '@zkl/client-sdk';
import { describe, expect, vi } from 'vitest';
import { FencedJob } from '../../../packages/client-sdk/src/recipes/schedule/runner/fenced-job-store.ts';
import { RARELY, storeJob } from '../../support/stored-job.ts';
import { isPending, refusal, settle, sleep, timedTests } from './timed-test.ts';

const PATH = '/schedules/job';
const CANCELLED = { outcome: 'failed', isCancelled: true };

const untilAborted = ({ signal }: ScheduledRun) => once(signal, 'abort');

/** Starts an instance and a run, and waits until the runner watches its queue entry. */
async function startRun(client: Client, fn: (run: ScheduledRun) => unknown, options: Partial<ScheduleOptions> = {}) {
  const work = vi.fn(fn);
  const job = schedule(client, 'job', { cron: RARELY, retryDelayMs: 500, ...options }, work);
  await job.ready;
  const jobs = new Schedules(client);
  await jobs.runNow('job');
  await sleep(100);
  return { job, jobs, work };
}

const recordOf = async (client: Client) => JSON.parse((await client.get(PATH)).text()) as { current: object };

/** Stores the mark as `cancel` does, but does not tell the runner. */
async function markSilently(client: Client): Promise<void> {
  const record = await recordOf(client);
  await client.set(PATH, JSON.stringify({ ...record, current: { ...record.current, isCancelled: true } }));
}

/** Runs `step` between the first read of the client's next `cancel` and its write. */
function afterNextRead(client: Client, step: () => Promise<unknown>): void {
  const read = client.multiRead.bind(client);
  vi.spyOn(client, 'multiRead').mockImplementationOnce((...args) => read(...args).finally(step));
}

describe('cancel', () => {
  const it = timedTests();

  it('aborts the signal, and the time runs again only by a retry', async ({ admin, logged }) => {
    const { jobs, work } = await startRun(admin, untilAborted);
    const [{ scheduledAt, signal }] = work.mock.calls[0]!;
    const run = await jobs.cancel('job');
    expect(run).toMatchObject({ ...CANCELLED, scheduledAt, attempts: 1, error: 'The run was cancelled' });
    expect([signal.reason, logged('job_failed')]).toMatchObject([{ code: 'CANCELLED', retryable: false }, 1]);
    await sleep(1_000);
    expect(await jobs.get('job')).toMatchObject({ runs: [run], problems: [] });
    work.mockImplementation((again) => sleep(100).then(() => again.signal.throwIfAborted()));
    await jobs.retry('job');
    await sleep(200);
    expect(work).toHaveBeenCalledTimes(2);
    expect((await jobs.get('job')).runs).toMatchObject([
      { outcome: 'succeeded', scheduledAt, isCancelled: false },
      run,
    ]);
  });

  it('times out while the function continues, which keeps the lock and can succeed', async ({ admin, client }) => {
    const end = Promise.withResolvers<void>();
    const { job, jobs } = await startRun(admin, () => end.promise);
    const other = vi.fn();
    await schedule(client(), 'job', { cron: RARELY }, other).ready;
    const error = await jobs.cancel('job', { timeoutMs: 700 }).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(TimeoutError);
    expect(error).toMatchObject({
      outcome: 'unknown',
      message: expect.stringContaining('ignores its signal') as unknown,
    });
    await jobs.runNow('job');
    const again = jobs.cancel('job');
    await sleep(1_000);
    void job.close();
    expect([await isPending(again), other.mock.calls]).toEqual([true, []]);
    expect((await jobs.get('job')).runs).toMatchObject([{ outcome: 'running', isCancelled: true, attempts: 1 }]);
    end.resolve();
    expect(await again).toMatchObject({ outcome: 'succeeded', isCancelled: false, attempts: 1, error: undefined });
    await settle();
    expect(other).toHaveBeenCalledOnce();
  });

  it('ends a run that waits for its next attempt, also during a pause', async ({ admin }) => {
    const { jobs, work } = await startRun(admin, () => Promise.reject(new Error('No database')));
    await jobs.pause('job');
    const error = 'The run was cancelled. Its last error: No database';
    expect(await jobs.cancel('job')).toMatchObject({ ...CANCELLED, attempts: 1, error });
    await jobs.resume('job');
    await sleep(1_000);
    expect(work).toHaveBeenCalledOnce();
  });

  it('records the error of a function that fails while it stops', async ({ admin }) => {
    const { jobs } = await startRun(admin, (run) => untilAborted(run).then(() => Promise.reject(new Error('Half'))));
    expect(await jobs.cancel('job')).toMatchObject({ ...CANCELLED, error: expect.stringMatching(/Half$/) as unknown });
  });

  it('works for a job of a list', async ({ admin }) => {
    scheduleEach(admin, 'tenants', {}, untilAborted).set([{ name: 'acme', cron: '* * * * * *' }]);
    await sleep(1_500);
    expect(await new Schedules(admin).cancel('tenants/acme')).toMatchObject(CANCELLED);
  });

  for (const what of ['a failure', 'a shutdown'])
    it(`is not overwritten by ${what} that comes before the runner's notice`, async ({ admin }) => {
      const end = Promise.withResolvers<void>();
      const { job, jobs } = await startRun(admin, () => end.promise);
      await markSilently(admin);
      if (what === 'a shutdown') void job.close();
      await settle();
      expect((await recordOf(admin)).current).toMatchObject({ isCancelled: true });
      end.reject(new Error('No database'));
      await settle();
      expect((await jobs.get('job')).runs).toMatchObject([{ ...CANCELLED, attempts: 1 }]);
    });

  it('is not caused by another write to the queue entry, and a failure still replaces an edit', async ({ admin }) => {
    const end = Promise.withResolvers<void>();
    const { jobs, work } = await startRun(admin, () => end.promise, { attempts: 1 });
    await admin.set(`${PATH}/runners/lock-0000000000`, 'other');
    await settle();
    expect(work.mock.calls[0]![0].signal.aborted).toBe(false);
    await admin.set(PATH, '{');
    end.reject(new Error('No database'));
    await settle();
    expect((await jobs.get('job')).runs).toMatchObject([{ outcome: 'failed', isCancelled: false }]);
  });

  for (const successor of ['a successor', 'the command'])
    it(`is completed by ${successor} if the instance dies`, async ({ admin, client }) => {
      const end = Promise.withResolvers<void>();
      const { job, jobs } = await startRun(admin, () => end.promise);
      const other = vi.fn();
      if (successor === 'a successor') await schedule(client(), 'job', { cron: RARELY }, other).ready;
      const cancelling = jobs.cancel('job');
      await sleep(200);
      void job.close();
      await admin.delete(`${PATH}/runners/lock-0000000000`);
      expect(await cancelling).toMatchObject({ ...CANCELLED, attempts: 1 });
      end.reject(new Error('Late'));
      await sleep(1_000);
      expect([(await jobs.get('job')).runs, other.mock.calls]).toEqual([[await cancelling], []]);
    });

  for (const next of ['runNow', 'retry'] as const)
    it(`spares a run that ${next} starts after its first read`, async ({ admin, client }) => {
      const end = Promise.withResolvers<void>();
      const { jobs, work } = await startRun(admin, () => end.promise, { attempts: 1 });
      work.mockImplementation(untilAborted);
      const operator = client();
      afterNextRead(operator, async () => {
        end.reject(new Error('No database'));
        await settle();
        await jobs[next]('job');
        await settle();
      });
      expect(await new Schedules(operator).cancel('job')).toMatchObject({ outcome: 'failed', isCancelled: false });
      await sleep(100);
      expect((await jobs.get('job')).runs[0]).toMatchObject({ outcome: 'running', isCancelled: false });
    });

  it('stops the attempt that a waiting run starts after its first read', async ({ admin, client }) => {
    const { jobs, work } = await startRun(admin, () => Promise.reject(new Error('No database')));
    work.mockImplementation(untilAborted);
    const operator = client();
    afterNextRead(operator, () => jobs.runNow('job').then(settle));
    expect(await new Schedules(operator).cancel('job')).toMatchObject({ ...CANCELLED, attempts: 2 });
    expect(work.mock.calls[1]![0].signal.reason).toMatchObject({ code: 'CANCELLED' });
  });

  it('ends a run without an instance, and resolves with it among later skipped times', async ({ admin }) => {
    const runs = [{ scheduledAt: 2_000, attempts: 0, outcome: 'skipped', reason: 'paused' }];
    await storeJob(admin, '/job', { current: { scheduledAt: 1_000, attempts: 1, token: '1' }, runs });
    expect(await new Schedules(admin, '/').cancel('job')).toMatchObject({ ...CANCELLED, scheduledAt: new Date(1_000) });
  });

  it('costs other attempts no read, and leaves them the note of a shutdown', async ({ admin }) => {
    const reads = vi.spyOn(FencedJob.prototype, 'isCancelled');
    const { job } = await startRun(admin, untilAborted);
    void job.close();
    await settle();
    expect([reads.mock.calls, (await recordOf(admin)).current]).toMatchObject([[], { isStopping: true }]);
  });

  it('writes nothing without such a run', async ({ admin }) => {
    await storeJob(admin, '/idle');
    await expect(new Schedules(admin, '/').cancel('idle')).rejects.toThrow(/^BAD_ARGUMENTS: Nothing was cancelled/);
    await expect(new Schedules(admin).cancel('missing')).rejects.toMatchObject({ code: 'NO_NODE' });
    const { jobs } = await startRun(admin, untilAborted);
    await expect(jobs.cancel('job', { scheduledAt: new Date(0) })).rejects.toThrow(/for 1970.*has not ended/);
  });

  it('says that it is stored if its wait is aborted, or the record is reset', async ({ admin }) => {
    const end = Promise.withResolvers<void>();
    const { jobs } = await startRun(admin, () => end.promise);
    const stop = new AbortController();
    const calls = Promise.allSettled([jobs.cancel('job', { signal: stop.signal }), jobs.cancel('job')]);
    await sleep(1_000);
    stop.abort();
    await admin.set(PATH, '');
    const reasons = ['ABORTED', 'NO_NODE'].map((code) => ({ reason: { code, outcome: 'unknown' } }));
    expect(await calls).toMatchObject(reasons);
    end.resolve();
  });

  it('reaches a runner whose read of the record fails once', async ({ admin, sessions }) => {
    const { jobs } = await startRun(admin, untilAborted);
    vi.spyOn(sessions[0]!, 'get').mockRejectedValueOnce(refusal('THROTTLED'));
    expect(await jobs.cancel('job')).toMatchObject(CANCELLED);
  });
});

describe('at the limit on watches, cancel', () => {
  const it = timedTests({ limits: { watchesPerStreamMax: 1 } });

  it('needs no second watch, and reaches a run without one within 5 s', async ({ admin, sessions }) => {
    const jobs = new Schedules(admin);
    for (const name of ['watched', 'polled']) {
      await schedule(admin, name, { cron: RARELY }, untilAborted).ready;
      await jobs.runNow(name);
      await sleep(1_000);
    }
    expect(await jobs.cancel('watched', { timeoutMs: 100 })).toMatchObject(CANCELLED);
    expect(await jobs.cancel('polled', { timeoutMs: 5_500 })).toMatchObject(CANCELLED);
    const reads = vi.spyOn(sessions[0]!, 'get');
    await sleep(5_500);
    expect(reads).not.toHaveBeenCalled();
  });
});
