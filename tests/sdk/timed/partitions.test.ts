import { withPartitions } from '@zkl/client-sdk';
import { expect, vi } from 'vitest';
import { TestWorkers, untilRevoked, type Owned } from '../recipes/partition-workers.ts';
import { isPending, refusal, refuseCommits, settle, sleep, timedTests } from './timed-test.ts';

const it = timedTests();
const WORKERS = '/group/workers';
const FIRST = `${WORKERS}/worker-0000000000`;
const fail = () => Promise.reject(new Error('No database'));
const FAILING = { handler: fail, onError: () => undefined, retryDelayMs: 10 };

it('the limits of the partitions are inclusive', async ({ admin }) => {
  const start = (partitions: number | string[]) =>
    withPartitions(admin, '/group', partitions, fail, { signal: AbortSignal.abort() });
  await Promise.all([start(4_096), start(['a'.repeat(120)])]);
  await expect(start(1.5)).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
});

it('joins within the delay cause one write, and an idle group none', async ({ admin, logged }) => {
  await using group = new TestWorkers('/group');
  const first = group.start(admin, 2, { rebalanceDelayMs: 100 });
  await sleep(50);
  await admin.create(`${WORKERS}/worker-damaged`, '{');
  const second = group.start(admin, 2);
  await sleep(1_000);
  expect([first.owned.size, second.owned.size, group.calls.length]).toEqual([1, 1, 2]);
  expect([(await admin.get(WORKERS)).stat.version, logged('invalid_data')]).toEqual([1, 0]);
});

it('a worker ignores an invalid assignment, and partitions that it does not list', async ({ admin, logged }) => {
  await using group = new TestWorkers('/group');
  const { owned } = group.start(admin, 1, { rebalanceDelayMs: 100 });
  await sleep(200);
  for (const assignment of [null, { a: 1 }, { a: [1] }, { 'worker-0000000000': ['0', 'unknown'] }])
    await admin.set(WORKERS, JSON.stringify({ assignment }));
  await sleep(200);
  expect([owned.size, group.calls.length, logged('invalid_data')]).toEqual([1, 1, 3]);
});

it(
  'a partition that fails three times is given up, for longer after each relapse',
  { tags: 'slow' },
  async ({ admin, sessions }) => {
    await using group = new TestWorkers('/group');
    const times: number[] = [];
    const handler = () => (times.push(performance.now()), fail());
    group.start(admin, 2);
    await settle();
    group.start(admin, 2, { ...FAILING, handler });
    await sleep(1_100);
    const gaps = times.slice(1).map((ms, at) => Math.round((ms - times[at]!) / 10) * 10);
    expect([gaps, sessions.length]).toEqual([[10, 10, 300, 10, 10, 600, 10, 10], 2]);
  },
);

it('a handler that fails only after long work keeps its partition', async ({ admin }) => {
  await using group = new TestWorkers('/group');
  group.start(admin, 1, { ...FAILING, handler: () => sleep(300).then(fail) });
  await settle();
  const handler = vi.fn(untilRevoked);
  group.start(admin, 1, { handler });
  await sleep(1_300);
  expect(handler).not.toHaveBeenCalled();
});

it('a worker publishes each failing partition once, for one period', async ({ admin }) => {
  await using group = new TestWorkers('/group');
  let failureCount = 0;
  group.start(admin, 2, { ...FAILING, handler: (own) => (failureCount++ < 8 ? fail() : untilRevoked(own)) });
  const record = async (): Promise<unknown> => JSON.parse((await admin.get(FIRST)).text());
  await sleep(200);
  expect(await record()).toMatchObject({ failing: ['0', '1'], hasOtherGroups: false });
  await sleep(1_000);
  expect([await record(), (await admin.get(FIRST)).stat.version]).toMatchObject([{ failing: [] }, 3]);
});

it('a worker that cannot publish its failures joins again', async ({ admin, sessions }) => {
  await using group = new TestWorkers('/group');
  let failureCount = 0;
  const handler = (own: Owned) => {
    if (++failureCount === 3) refuseCommits(sessions[0]!, refusal('UNAVAILABLE', true));
    return failureCount <= 3 ? fail() : untilRevoked(own);
  };
  const { owned } = group.start(admin, 1, { ...FAILING, handler });
  await sleep(200);
  expect([owned.size, sessions.length]).toEqual([1, 2]);
});

it('only running workers count as other groups of a client', async ({ admin }) => {
  await using other = new TestWorkers('/other');
  await other.start(admin, 1).stop();
  await using group = new TestWorkers('/group');
  group.start(admin, 1);
  await settle();
  expect((await admin.get(FIRST)).text()).toContain('"hasOtherGroups":false');
});

it('a worker waits for the lock of a partition while that is assigned to it', async ({ admin, childrenOf }) => {
  await using group = new TestWorkers('/group');
  const [folder, holder] = ['/group/partitions/1', await admin.session()];
  await admin.put(folder, '');
  await holder.create(`${folder}/lock-`, '', { mode: 'ephemeralSequential' });
  await holder.create(`${folder}/lock-`, '', { mode: 'ephemeralSequential' });
  const { finished } = group.start(admin, 2);
  await settle();
  await admin.transaction().delete(`${folder}/lock-0000000002`).delete(`${folder}/lock-0000000001`).commit();
  await settle();
  expect([group.calls.length, (await childrenOf(folder)).length]).toEqual([1, 2]);
  const next = group.start(admin, 2);
  await settle();
  await holder.close();
  expect([await isPending(finished), [...next.owned.keys()]]).toEqual([true, [1]]);
});

it('a worker whose znode is deleted joins again after its handler has finished', async ({ admin, childrenOf }) => {
  await using group = new TestWorkers('/group');
  const finish = Promise.withResolvers<void>();
  const { owned } = group.start(admin, 1, { handler: () => finish.promise });
  await settle();
  await admin.delete(FIRST);
  await settle();
  const meanwhile = [owned.size, await childrenOf(WORKERS)];
  finish.resolve();
  await settle();
  expect([meanwhile, owned.size]).toEqual([[0, []], 1]);
});

for (const error of [refusal('BAD_VERSION'), refusal('NO_NODE'), refusal('UNAVAILABLE', true), refusal('NO_AUTH')]) {
  it(`the oldest worker cannot store the assignment because of ${error.code}`, async ({ admin, sessions }) => {
    await using group = new TestWorkers('/group');
    const { owned, finished } = group.start(admin, 1, { rebalanceDelayMs: 50 });
    await settle();
    vi.spyOn(sessions[0]!, 'set').mockImplementationOnce(() =>
      admin.set(WORKERS, '').then(() => Promise.reject(error)),
    );
    await sleep(500);
    if (error.code === 'NO_AUTH') await expect(finished).rejects.toBe(error);
    else expect(owned.size).toBe(1);
  });
}

it('a worker that is stopped by a revocation starts no further partition', async ({ admin }) => {
  await using group = new TestWorkers('/group');
  const worker = group.start(admin, 2, { rebalanceDelayMs: 10_000 });
  const assign = (name: string) => admin.set(WORKERS, JSON.stringify({ assignment: { 'worker-0000000000': [name] } }));
  await settle();
  await assign('0');
  await settle();
  group.calls[0]!.signal.addEventListener('abort', () => void worker.stop());
  await assign('1');
  await worker.finished;
  expect(group.calls).toHaveLength(1);
});

it("a join keeps the stored assignment, and another recipe's entry delays no worker", async ({ admin }) => {
  await using group = new TestWorkers('/group');
  await (await admin.session()).create(`${WORKERS}/lock-`, '', { mode: 'ephemeralSequential', parents: true });
  for (let count = 0; count < 3; count++) {
    group.start(admin, 6);
    await settle();
  }
  expect(group.calls).toHaveLength(6 + 3 + 2);
});
