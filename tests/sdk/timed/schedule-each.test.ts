import { schedule, scheduleEach, Schedules, type Client, type NamedRun } from '@zkl/client-sdk';
import { expect, vi } from 'vitest';
import { RARELY } from '../../support/stored-job.ts';
import { delayNextSession, isPending, refusal, refuseCommits, settle, sleep, timedTests } from './timed-test.ts';

const it = timedTests();
const FOLDER = '/schedules/tenants';
const JOB = { name: 'a', cron: RARELY };
const INVALID = { name: 'a', cron: 'often' };
const OFTEN = { name: 'a', cron: '*/10 * * * * *' };

async function start(client: Client, list = [JOB]) {
  const work = vi.fn<(run: NamedRun) => unknown>();
  const jobs = scheduleEach(client, 'tenants', {}, work);
  const set = (...definitions: Parameters<typeof jobs.set>[0]) => (jobs.set(definitions), settle());
  await set(...list);
  return { jobs, work, set };
}

const statusOf = (client: Client) => new Schedules(client, FOLDER).get('a');
const runNow = (client: Client) => new Schedules(client, FOLDER).runNow('a').then(settle);
/** Waits until a second after a time of {@link OFTEN}. */
const passTime = () => sleep(11_000 - (Date.now() % 10_000));

it('an edit replaces the registration, and an unchanged list writes nothing', async ({ admin, sessions, logged }) => {
  const { set } = await start(admin);
  for (const edit of [{ cron: '0 0 29 2 *' }, { cron: '0 0 29 2 *', timeZone: 'Asia/Tokyo' }]) {
    await set({ ...JOB, ...edit });
    expect(await statusOf(admin)).toMatchObject({ ...edit, expressions: [edit], instances: [expect.any(String)] });
  }
  const writes = vi.spyOn(sessions[0]!, 'transaction');
  await set(INVALID);
  await set(INVALID);
  expect([writes.mock.calls, logged('recipe_failed')]).toEqual([[], 1]);
});

it('an edit applies before the session is open, after a refusal, and after a deletion', async (clients) => {
  const { admin, sessions, logged } = clients;
  const jobs = scheduleEach(admin, 'tenants', {}, () => sleep(100));
  for (const list of [[OFTEN], [JOB]]) jobs.set(list);
  await settle();
  expect((await statusOf(admin)).cron).toBe(RARELY);
  await runNow(admin);
  await admin.delete(`${FOLDER}/a/instances/instance-0000000000`);
  const allow = refuseCommits(sessions[0]!, refusal('NO_AUTH'));
  jobs.set([{ ...JOB, cron: '0 0 29 2 *' }]);
  await settle().then(allow);
  await sleep(200);
  expect((await statusOf(admin)).expressions).toMatchObject([{ cron: '0 0 29 2 *' }]);
  expect(logged('recipe_failed')).toBe(0);
});

it('close waits for the run of a dropped job, and ends all work of the list', { tags: 'slow' }, async (clients) => {
  const { admin, childrenOf, logged, sessions } = clients;
  const { jobs, work, set } = await start(admin);
  work.mockImplementation(() => sleep(200));
  await runNow(admin);
  await set();
  const closing = jobs.close();
  expect(await isPending(closing)).toBe(true);
  await closing;
  expect(jobs.set([INVALID, { ...JOB, name: 'b' }]).size).toBe(0);
  await scheduleEach(admin, 'tenants', {}, work).close();
  await sleep(61_000);
  expect(await childrenOf(FOLDER)).not.toContain('b');
  expect([logged('recipe_failed'), sessions]).toMatchObject([0, [{ state: 'closed' }]]);
});

it('a dropped job is removed when its last instance has gone', async ({ admin, client, childrenOf, sessions }) => {
  const [dropping, keeping] = [await start(admin), await start(client())];
  await dropping.set();
  const [reads, writes] = [vi.spyOn(sessions[0]!, 'get'), vi.spyOn(sessions[0]!, 'transaction')];
  await sleep(3_000);
  expect([await childrenOf(FOLDER), writes.mock.calls]).toEqual([['a'], []]);
  expect(reads.mock.calls.length).toBeLessThan(8);
  await keeping.jobs.close();
  await sleep(5_000);
  expect(await childrenOf(FOLDER)).toEqual([]);
  reads.mockClear();
  await sleep(10_000);
  expect(reads).not.toHaveBeenCalled();
});

it('an unknown job is removed after two session timeouts without an instance', { tags: 'slow' }, async (clients) => {
  const { admin, client, childrenOf } = clients;
  const fixed = schedule(admin, 'fixed', { cron: RARELY, path: FOLDER }, vi.fn());
  const visit = async () => (await start(admin)).jobs.close();
  await visit();
  await fixed.close();
  await admin.create(`${FOLDER}/note`);
  await start(client({ sessionTimeoutMs: 5_000 }), []);
  await sleep(8_000);
  await visit();
  await sleep(9_000);
  expect(await childrenOf(FOLDER)).toEqual(['a', 'fixed', 'note']);
  await sleep(11_000);
  expect(await childrenOf(FOLDER)).toEqual(['fixed', 'note']);
});

for (const call of ['get', 'children'] as const) {
  it(`a removal whose ${call} is refused is reported, and repeated by the next set`, async (clients) => {
    const { admin, sessions, logged, childrenOf } = clients;
    const { set } = await start(admin, []);
    await set(JOB);
    expect(logged('recipe_failed')).toBe(0);
    const spy = vi.spyOn(sessions[0]!, call).mockImplementation(() => {
      throw refusal('NO_AUTH');
    });
    await set();
    expect(logged('recipe_failed')).toBeGreaterThan(0);
    spy.mockRestore();
    await set();
    expect(await childrenOf(FOLDER)).toEqual([]);
  });
}

it('a dropped job stays while another job is below it', async ({ admin, childrenOf, logged }) => {
  const { set } = await start(admin);
  await admin.put(`${FOLDER}/a/inner/runners`, 'schedule');
  await set();
  await sleep(100);
  await admin.deleteRecursive(`${FOLDER}/a/inner`);
  await sleep(1_000);
  expect([await childrenOf(FOLDER), logged('recipe_failed')]).toEqual([[], 0]);
});

it('an invalid name that has left the list does not keep other jobs from being removed', async (clients) => {
  const { admin, client, childrenOf, logged } = clients;
  const [dropping, keeping] = [await start(admin, [JOB, { ...JOB, name: '' }]), await start(client())];
  await dropping.set();
  await keeping.jobs.close();
  await sleep(1_000);
  expect([await childrenOf(FOLDER), logged('recipe_failed')]).toEqual([[], 1]);
});

it('an ambiguous row keeps its stored times, and the other rows apply', async ({ admin, client }) => {
  const ambiguous = { name: 'a', cron: '0 0 29 2 0-6', timeZone: 'BST' };
  await (await start(admin)).jobs.close();
  const record = JSON.parse((await admin.get(`${FOLDER}/a`)).text()) as object;
  await admin.set(`${FOLDER}/a`, JSON.stringify({ ...record, cron: ambiguous.cron, timeZone: 'BST' }));
  const { jobs, work } = await start(client(), []);
  const errors = jobs.set([ambiguous, { ...ambiguous, name: 'new' }, { ...JOB, name: 'b' }]);
  expect([...errors.keys()]).toEqual(['a', 'new']);
  await settle();
  await runNow(admin);
  expect(work.mock.calls).toMatchObject([[{ name: 'a' }]]);
  expect(await new Schedules(admin, FOLDER).list()).toMatchObject([ambiguous, { name: 'b' }]);
});

it('a client has each list and each of its jobs once', async ({ admin }) => {
  const single = (name: string, path = FOLDER) => schedule(admin, name, { cron: RARELY, path }, vi.fn());
  await single('b').ready;
  const { jobs, set } = await start(admin);
  expect(() => scheduleEach(admin, 'tenants', {}, vi.fn())).toThrow('already schedules the list tenants');
  expect(() => single('a')).toThrow('already schedules a');
  expect([...jobs.set([JOB, { ...JOB, name: 'b' }, { ...JOB, name: 'c' }]).keys()]).toEqual(['b']);
  await set(JOB, { ...JOB, name: 'b' });
  expect((await new Schedules(admin, FOLDER).get('b')).instances).toHaveLength(1);
  single('c');
  single('tenants', '/schedules');
  void jobs.close();
  await single('a').ready;
});

it('an invalid definition gets one runner, also after a failed read', async ({ admin, client, sessions, logged }) => {
  await start(admin);
  const { jobs, set } = await start(client(), []);
  const instanceCount = async () => (await statusOf(admin)).instances.length;
  jobs.set([INVALID, { ...INVALID, name: 'a/b' }]);
  await set({ ...INVALID, name: 'new' });
  expect([await instanceCount(), logged('recipe_failed')]).toEqual([1, 3]);
  vi.spyOn(sessions[1]!, 'multiRead').mockRejectedValueOnce(refusal('NO_AUTH'));
  await set(INVALID);
  expect([await instanceCount(), logged('recipe_failed')]).toEqual([1, 5]);
  jobs.set([INVALID]);
  await set(INVALID);
  expect(await instanceCount()).toBe(2);
  await set();
  expect(await instanceCount()).toBe(1);
});

it(
  'the times at which a job was off during a long run are skipped, also after an edit',
  { tags: 'slow' },
  async ({ admin }) => {
    await passTime();
    const { work, set } = await start(admin, [OFTEN]);
    work.mockImplementationOnce(() => sleep(25_000));
    await runNow(admin);
    for (let count = 0; count < 2; count++) {
      await set();
      await passTime();
      await set(OFTEN);
    }
    await set({ ...OFTEN, timeZone: 'Etc/UTC' });
    await sleep(6_000);
    expect((await statusOf(admin)).runs).toMatchObject([
      { reason: 'paused' },
      { reason: 'paused' },
      { isManual: true },
    ]);
  },
);

for (const [otherReturns, outcome] of [
  [true, 'succeeded'],
  [false, 'skipped'],
] as const) {
  it(
    `after an outage, a time is ${outcome} if an instance that kept the job returns: ${otherReturns}`,
    { tags: 'slow' },
    async (clients) => {
      const { admin, client, cluster, sessions } = clients;
      await passTime();
      const [one, other] = [client(), client()];
      const { set } = await start(one, [OFTEN]);
      await start(other, [OFTEN]);
      delayNextSession(one, 11_000);
      delayNextSession(other, otherReturns ? 13_000 : 18_000);
      await Promise.all(sessions.map((session) => cluster.expireSession(session)));
      await settle();
      await set();
      await passTime();
      await set(OFTEN);
      await sleep(5_000);
      expect((await statusOf(admin)).runs).toMatchObject([{ outcome }]);
    },
  );
}

it('refuses a list far beyond the limit of watches', async ({ admin, childrenOf }) => {
  const jobs = scheduleEach(admin, 'rows', {}, () => undefined);
  const rows = Array.from({ length: 100_001 }, (_, at) => ({ name: `row-${at}`, cron: '@daily' }));
  expect(() => jobs.set(rows)).toThrow('has 100001 jobs, and the limit is 100000');
  expect(await childrenOf('/')).toEqual([]);
});

it('a job resumes promptly when a cluster that had started empty is restored', async ({ client, logged }) => {
  const [own, fn] = [client(), vi.fn()];
  const refusing = vi.spyOn(own, 'session').mockRejectedValue(refusal('CLUSTER_REPLACED', true));
  schedule(own, 'job', { cron: '* * * * * *' }, fn);
  await sleep(40_000);
  expect(logged('recipe_failed')).toBe(1);
  refusing.mockRestore();
  await sleep(3_000);
  expect(fn).toHaveBeenCalled();
});
