import { startTestCluster } from '@zkl/testing';
import { afterAll, expect, it } from 'vitest';
import { untilFirst } from '../../../packages/client-sdk/src/recipes/lock-queue/contender.ts';
import { newRecord } from '../../../packages/client-sdk/src/recipes/schedule/record/job-record.ts';
import { PAUSED, RUNNERS_ZNODE } from '../../../packages/client-sdk/src/recipes/schedule/record/job-znodes.ts';
import { FencedJob } from '../../../packages/client-sdk/src/recipes/schedule/runner/fenced-job-store.ts';
import { PATIENCE_MS } from '../../support/until.ts';

const RECORD = newRecord({ cron: '* * * * *', timeZone: 'UTC' });
const STARTED = { ...RECORD, current: { scheduledAt: 1, attempts: 1, startedAt: 2, instance: 'own' } };

const cluster = await startTestCluster({ servers: 1 });
const session = await cluster.client({ timeoutMs: PATIENCE_MS }).session({ timeoutMs: PATIENCE_MS });
afterAll(() => cluster[Symbol.asyncDispose]());

/** The first runner of a new job, which has read the job. */
async function start() {
  const { path } = await session.create('/job-', '', { sequential: true });
  const entry = await untilFirst(session, { parentPath: `${path}/${RUNNERS_ZNODE}`, prefix: 'lock-' }, {});
  const turn = new FencedJob(session, entry, path, 'instance');
  return { path, turn, reading: await turn.read(session.signal) };
}

it.each<[string, (path: string) => Promise<unknown>]>([
  ['its record was written', (path) => session.set(path, '')],
  ['it was paused', (path) => session.create(`${path}/${PAUSED}`)],
])('a runner must read a job again after %s', async (_, change) => {
  const { path, turn, reading } = await start();
  await change(path);
  expect(await turn.commit(reading, RECORD)).toBe(false);
  expect(await turn.commit(await turn.read(session.signal), RECORD)).toBe(true);
});

it('a runner must read a paused job again after a second pause', async () => {
  const { path, turn } = await start();
  await session.create(`${path}/${PAUSED}`);
  const reading = await turn.read(session.signal);
  await session.set(`${path}/${PAUSED}`, '{}');
  expect(await turn.commit(reading, RECORD)).toBe(false);
});

it('a runner whose queue entry was replaced writes nothing', async () => {
  const { path, turn, reading } = await start();
  await session.transaction().delete(turn.entry.path).create(turn.entry.path, 'other').commit();
  turn.note(RECORD);
  expect(await turn.commit(reading, RECORD)).toBe(false);
  for (const saving of [() => turn.saveSuccess(RECORD), () => turn.saveFailure(STARTED, () => RECORD)])
    await expect(saving()).rejects.toMatchObject({ code: 'LOCK_LOST' });
  await expect(turn.read(session.signal)).rejects.toMatchObject({ code: 'LOCK_LOST' });
  expect((await session.get(path)).text()).toBe('');
});

it('a failure replaces an edited record, but not what has followed its own earlier write', async () => {
  const { path, turn } = await start();
  const isReplaced = async (fields: object): Promise<boolean> => {
    await session.set(path, JSON.stringify({ ...RECORD, ...fields }));
    await turn.saveFailure(STARTED, () => RECORD);
    return (await session.get(path)).text() === JSON.stringify(RECORD);
  };
  const { current } = STARTED;
  expect(await isReplaced({ current })).toBe(false);
  expect(await isReplaced({ runs: [{ ...current, outcome: 'failed', isCancelled: true }] })).toBe(false);
  expect(await isReplaced({ current: { ...current, token: String(turn.entry.czxid) } })).toBe(true);
  expect(await isReplaced({ current: { ...current, startedAt: 1 } })).toBe(true);
  await session.deleteRecursive(path);
  await expect(turn.saveFailure(STARTED, () => RECORD)).rejects.toMatchObject({ code: 'LOCK_LOST' });
});

it('a later session stores a result only while nobody has taken the attempt over', async () => {
  const { path, turn } = await start();
  const current = { scheduledAt: 1, attempts: 1, token: '1' };
  const save = () => turn.saveThrough(session, current, RECORD, session.signal);
  const store = (token: string) => session.set(path, JSON.stringify({ ...RECORD, current: { ...current, token } }));
  await store('1');
  // The takeover lands between the read and the write.
  await Promise.all([expect(save()).rejects.toMatchObject({ code: 'LOCK_LOST' }), store('2')]);
  await store('1');
  await save();
  expect((await session.get(path)).text()).toBe(JSON.stringify(RECORD));
});

it('a later session recognizes only its own success as already stored', async () => {
  const { path, turn } = await start();
  const started = { scheduledAt: 1, attempts: 1, startedAt: 2, instance: 'own' };
  const saveAfter = async (change: object) => {
    await session.set(path, JSON.stringify({ ...RECORD, runs: [{ ...started, outcome: 'succeeded', ...change }] }));
    await turn.saveThrough(session, { ...started, token: '1' }, RECORD, session.signal);
  };
  await saveAfter({});
  for (const change of [{ outcome: 'failed' }, { startedAt: 1 }, { instance: 'other' }])
    await expect(saveAfter(change)).rejects.toMatchObject({ code: 'LOCK_LOST' });
});

it('a runner that awaits another wakes when that joins the queue', async () => {
  const { path, turn, reading } = await start();
  await session.create(`${path}/${RUNNERS_ZNODE}/lock-`, '', { mode: 'ephemeralSequential' });
  await expect(turn.wait(reading, Infinity, true, session.signal)).resolves.toBeUndefined();
});

it('a runner ignores invalid absences, and takes the start of a pause from its data if possible', async () => {
  const { path, turn } = await start();
  const fields = { ...RECORD, name: 'other', onMs: 1, offMs: '1', earlier: [null, [1], [1, null], [2, 1]] };
  await session.create(`${path}/instances/other`, JSON.stringify(fields), { mode: 'ephemeral', parents: true });
  const { stat } = await session.create(`${path}/${PAUSED}`);
  const { instances, pausedAt } = await turn.read(session.signal);
  expect([instances[0]?.offMs, instances[0]?.earlier, pausedAt]).toEqual([undefined, [[2, 1]], stat.ctime]);
  await session.set(`${path}/${PAUSED}`, '{"from":5}');
  expect((await turn.read(session.signal)).pausedAt).toBe(5);
});
