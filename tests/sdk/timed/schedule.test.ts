import { once } from 'node:events';
import { schedule, Schedules, type Client, type ScheduledRun, type ScheduleOptions } from '@zkl/client-sdk';
import { describe, expect, onTestFinished, vi } from 'vitest';
import { RARELY } from '../../support/stored-job.ts';
import { delayNextSession, isPending, refusal, refuseCommits, settle, sleep, timedTests } from './timed-test.ts';

const PATH = '/schedules/job';
const HOUR_MS = 3_600_000;

async function start(client: Client, options: Partial<ScheduleOptions> = {}) {
  const work = vi.fn<(run: ScheduledRun) => unknown>();
  const job = schedule(client, 'job', { cron: RARELY, ...options }, work);
  await job.ready;
  await settle();
  return { job, work };
}

const runNow = (client: Client) => new Schedules(client).runNow('job').then(settle);
const statusOf = (client: Client) => new Schedules(client).get('job');

/** A daily expression whose next time is this far away, or up to a second less. */
function dueIn(ms: number): string {
  const time = new Date(Date.now() + ms);
  return `${time.getUTCSeconds()} ${time.getUTCMinutes()} ${time.getUTCHours()} * * *`;
}

describe('an instance of a job', () => {
  const it = timedTests();

  it('starts punctually, and writes nothing while it waits', { tags: 'slow' }, async ({ admin, logged }) => {
    const { work } = await start(admin, { cron: dueIn(70_000), timeoutMs: Infinity, catchUpMs: Infinity });
    work.mockImplementation(({ scheduledAt }) => Date.now() - scheduledAt.getTime());
    const entry = () => admin.exists(`${PATH}/runners/lock-0000000000`);
    const before = await entry();
    await admin.delete((await admin.create(`${PATH}/runners/other`)).path);
    await sleep(65_000);
    expect(await entry()).toEqual(before);
    await sleep(5_000);
    expect([work.mock.results, logged('clock_skew')]).toMatchObject([[{ value: 0 }], 0]);
    expect((await statusOf(admin)).instances).toEqual([expect.stringMatching(/./)]);
  });

  it('notices within a minute that its machine has slept', { tags: 'slow' }, async ({ admin }) => {
    const { work } = await start(admin, { cron: dueIn(HOUR_MS) });
    vi.setSystemTime(Date.now() + HOUR_MS);
    await sleep(60_000);
    expect(work).toHaveBeenCalledOnce();
  });

  it(
    "reports a leader's wrong clock once, and notices its correction",
    { tags: 'slow' },
    async ({ admin, cluster, logged }) => {
      onTestFinished(() => void (cluster.server(1).clockOffsetMs = 0));
      const { work } = await start(admin, { cron: dueIn(30_000) });
      cluster.server(1).clockOffsetMs = -HOUR_MS;
      await sleep(95_000);
      expect([work.mock.calls.length, logged('clock_skew')]).toEqual([0, 1]);
      expect(await admin.exists(`${PATH}/runners/lock-0000000000`), 'it passes its turn on').toBeUndefined();
      cluster.server(1).clockOffsetMs = 0;
      await sleep(60_000);
      expect(work).toHaveBeenCalledOnce();
    },
  );

  it('keeps a request while its plan seems to be from the future', async ({ admin }) => {
    const { work } = await start(admin);
    const { data } = await admin.get(PATH);
    const ahead = { format: 1, cron: RARELY, timeZone: 'UTC', runs: [], plannedAt: Date.now() + 2 * HOUR_MS };
    await admin.transaction().set(PATH, JSON.stringify(ahead)).create(`${PATH}/run-now`).commit();
    await settle();
    expect(work).not.toHaveBeenCalled();
    await admin.set(PATH, data);
    await settle();
    expect(work).toHaveBeenCalledOnce();
  });

  it('reports each damage of its record once, and continues after a reset', async ({ admin, logged }) => {
    const { work } = await start(admin);
    for (const count of [1, 2]) {
      await admin.set(PATH, '{');
      await runNow(admin);
      await sleep(1_000);
      expect((await statusOf(admin)).problems).toMatchObject([{ kind: 'damaged' }]);
      await admin.set(PATH, '');
      await sleep(600);
      expect([work.mock.calls.length, logged('recipe_failed')]).toEqual([count, count]);
    }
  });

  for (const path of ['/schedules', `${PATH}/instances`, `${PATH}/runners/lock-0000000000`]) {
    it(`recovers from the deletion of ${path}`, async ({ admin, logged, childrenOf }) => {
      await start(admin);
      await admin.deleteRecursive(path);
      await sleep(600);
      const counts = [(await childrenOf(`${PATH}/instances`)).length, (await childrenOf(`${PATH}/runners`)).length];
      expect([counts, logged('recipe_failed')]).toEqual([[1, 1], 0]);
    });
  }

  it('registers again after its session has expired', async ({ admin, cluster, sessions }) => {
    await start(admin);
    await cluster.expireSession(sessions[0]!);
    await sleep(300);
    expect((await statusOf(admin)).instances).toHaveLength(1);
  });

  it('rejects ready if it is closed or refused first, and keeps trying', async ({ admin, logged }) => {
    const closed = schedule(admin, 'job', { cron: RARELY }, vi.fn());
    await closed.close();
    await settle();
    await expect(closed.ready).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
    await admin.put('/schedules', '');
    await admin.setQuota('/schedules', { countHard: 1 });
    await expect(start(admin)).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED' });
    await admin.setQuota('/schedules', { countHard: 100 });
    await sleep(600);
    expect([(await statusOf(admin)).instances.length, logged('recipe_failed')]).toEqual([1, 1]);
  });

  it('is refused if its client already has the job, until that is closed', async ({ admin }) => {
    const { job: closed } = await start(admin);
    void closed.close();
    await start(admin, { path: '/' });
    const { work } = await start(admin);
    await closed.close();
    await expect(start(admin)).rejects.toMatchObject({ code: 'BAD_ARGUMENTS', path: PATH });
    await runNow(admin);
    expect([work.mock.calls.length, (await statusOf(admin)).instances.length]).toEqual([1, 1]);
  });

  it('is replaced by a hot reload that does not await the close of the old client', async ({ admin, client }) => {
    const old = client();
    const before = await start(old);
    void old.close();
    const after = await start(client());
    await runNow(admin);
    expect([before.work.mock.calls.length, after.work.mock.calls.length]).toEqual([0, 1]);
  });

  it(
    'closes after its function, unless that closes it, and releases its session',
    { tags: 'slow' },
    async ({ admin, sessions }) => {
      const { job, work } = await start(admin);
      const finish = Promise.withResolvers<void>();
      work.mockImplementation(() => job.close().then(() => finish.promise));
      await runNow(admin);
      const closing = job.close();
      expect(await isPending(closing)).toBe(true);
      finish.resolve();
      await closing;
      expect(await statusOf(admin)).toMatchObject({ instances: [], runs: [{ outcome: 'succeeded' }] });
      await sleep(61_000);
      expect(sessions).toMatchObject([{ state: 'closed' }]);
    },
  );

  it('hands an interrupted run to the newest instance, and reports no failure', async ({ client, admin, logged }) => {
    const old = await start(client({ drainTimeoutMs: 100 }));
    old.work.mockImplementation(({ signal }) => once(signal, 'abort'));
    await runNow(admin);
    for (const name of ['second', 'newest']) await start(client({ name }));
    await old.job.close();
    await settle();
    expect((await statusOf(admin)).runs).toMatchObject([{ outcome: 'succeeded', instance: 'newest' }]);
    expect(logged('job_failed')).toBe(0);
  });

  it('reports an error of its own during a shutdown', async ({ admin, logged }) => {
    const { job, work } = await start(admin);
    work.mockImplementation(() => job.close().then(() => Promise.reject(new Error('The pool is closed'))));
    await runNow(admin);
    expect([(await statusOf(admin)).runs, logged('job_failed')]).toMatchObject([[{ attempts: 0 }], 1]);
  });

  for (const [error, forMs, callCount] of [
    [refusal('UNAVAILABLE', true), 1_000, 1],
    [refusal('UNAVAILABLE', true), 6_000, 2],
    [refusal('NO_AUTH'), 100, 2],
  ] as const) {
    it(
      `whose result gets ${error.code} for ${forMs} ms makes ${callCount} calls`,
      { tags: 'slow' },
      async (clients) => {
        const { admin, sessions, logged } = clients;
        const { work } = await start(admin, { sessionTimeoutMs: 5_000 });
        work.mockImplementationOnce(() => void setTimeout(refuseCommits(sessions[0]!, error), forMs));
        await runNow(admin);
        await sleep(forMs + 2_000);
        expect([work.mock.calls.length, logged('job_failed')]).toEqual([callCount, callCount - 1]);
      },
    );
  }

  for (const isTakenOver of [false, true]) {
    it(`stores a success after its session has expired, unless taken over: ${isTakenOver}`, async (clients) => {
      const { admin, client, cluster, sessions, logged } = clients;
      const old = client({ name: 'old', sessionTimeoutMs: 5_000 });
      const { work } = await start(old);
      work.mockImplementationOnce(() => refuseCommits(sessions[0]!, refusal('UNAVAILABLE', true)));
      await runNow(admin);
      if (isTakenOver) await start(client({ name: 'new' }));
      delayNextSession(old, 100);
      await cluster.expireSession(sessions[0]!);
      await once(sessions[0]!.signal, 'abort');
      await sleep(1_000);
      const last = isTakenOver ? { instance: 'new', attempts: 2 } : { instance: 'old', attempts: 1 };
      expect((await statusOf(admin)).runs).toMatchObject([{ outcome: 'succeeded', ...last }]);
      expect(logged('job_failed')).toBe(Number(isTakenOver));
    });
  }

  it('takes no other znode for a past pause', async ({ admin, childrenOf }) => {
    await start(admin);
    const others = { note: { from: 0, until: 1 }, 'resumed-a': { from: 0 }, 'resumed-b': { until: 0 } };
    for (const [name, data] of Object.entries(others)) await admin.create(`${PATH}/${name}`, JSON.stringify(data));
    await settle();
    expect(await childrenOf(PATH)).toEqual(expect.arrayContaining(Object.keys(others)));
  });

  it('skips the times of a pause, which a second pause does not shorten', async ({ admin, childrenOf }) => {
    const { work } = await start(admin, { cron: dueIn(2_000) });
    const jobs = new Schedules(admin);
    await jobs.pause('job');
    await sleep(3_000);
    await jobs.pause('job');
    await jobs.resume('job');
    await jobs.resume('job');
    await settle();
    expect((await statusOf(admin)).runs).toMatchObject([{ reason: 'paused' }]);
    await jobs.pause('job');
    await jobs.resume('job');
    await settle();
    expect([work.mock.calls, await childrenOf(PATH)]).toEqual([[], ['instances', 'runners']]);
  });
});

describe('a job beyond the limit on watches', () => {
  const it = timedTests({ limits: { watchesPerStreamMax: 1 } });

  it('polls without writing, and is reported once', async ({ admin, logged, sessions }) => {
    await start(admin, { path: '/watched' });
    const { job, work } = await start(admin);
    const writes = vi.spyOn(sessions[0]!, 'transaction');
    await sleep(1_000);
    expect(writes).not.toHaveBeenCalled();
    await runNow(admin);
    await sleep(300);
    await admin.deleteRecursive(PATH);
    await sleep(1_000);
    expect((await statusOf(admin)).instances).toHaveLength(1);
    await job.close();
    const reads = vi.spyOn(sessions[0]!, 'multiRead');
    await sleep(1_000);
    expect([work.mock.calls.length, reads.mock.calls.length, logged('recipe_failed')]).toEqual([1, 0, 1]);
  });
});
