import { enqueue, Queue, type Client, type Session } from '@zkl/client-sdk';
import { expect, vi } from 'vitest';
import { internalsOf } from '../../../packages/client-sdk/src/recipes/internal/internals-of.ts';
import { isPending, overflowHistory, refusal, settle, SHORT_HISTORY, sleep, timedTests } from './timed-test.ts';

const it = timedTests(SHORT_HISTORY);

it('a producer may reuse its buffer, and disposal returns an item', async ({ admin }) => {
  const buffer = Buffer.from('a');
  await Promise.all([enqueue(admin, '/queue', buffer), Promise.resolve(buffer.fill('b'))]);
  const queue = new Queue(await admin.session(), '/queue');
  await (await queue.take())[Symbol.asyncDispose]();
  expect((await admin.get('/queue/claims')).stat.numChildren).toBe(0);
  const item = await queue.take();
  await item.acknowledge();
  expect([item.text(), item.signal.aborted]).toEqual(['a', true]);
});

it('a waiting consumer reads again only for a new or returned item', async ({ admin }) => {
  const session = await admin.session();
  const queue = new Queue(session, '/queue');
  const reads = vi.spyOn(session, 'multiRead');
  const taking = queue.take();
  await settle();
  await expect(queue.take({ timeoutMs: 10 })).rejects.toMatchObject({ name: 'TimeoutError' });
  await settle();
  expect(reads).toHaveBeenCalledOnce();
  await queue.put('a');
  expect((await taking).text()).toBe('a');
});

it('take lists a short page while it joins, which reaches beyond the claimed items', async ({ admin }) => {
  const session = await admin.session();
  const queue = new Queue(session, '/queue');
  await queue.put('a');
  await Promise.all(Array.from({ length: 150 }, () => queue.put('b')));
  const reads = vi.spyOn(session, 'multiRead');
  for (let count = 1; count <= 70; count++) {
    const taking = queue.take();
    expect(reads).toHaveBeenCalledTimes(count);
    await taking;
  }
  expect(reads).toHaveBeenCalledTimes(70);
  expect(await reads.mock.results[0]!.value).toMatchObject({ answers: [{ page: { children: { length: 64 } } }, {}] });
});

it('a consumer that has waited for another does not use its first listing', async ({ admin }) => {
  const [one, other] = [await admin.session(), await admin.session()];
  for (const text of 'ab') await enqueue(admin, '/queue', text);
  vi.spyOn(one, 'multiRead').mockImplementationOnce((reads) => admin.multiRead(reads).finally(() => sleep(50)));
  const taking = new Queue(one, '/queue').take();
  await settle();
  const writes = vi.spyOn(other, 'transaction');
  const items = await Promise.all([taking, new Queue(other, '/queue').take()]);
  // The join, and one claim, which also deletes the entry.
  expect([items.map((item) => item.text()), writes.mock.calls.length]).toEqual([['a', 'b'], 2]);
});

it('a consumer that has missed changes reads the queue again', async ({ admin }) => {
  const session = await admin.session();
  const rival = () => enqueue(admin, '/queue', 'a').then(() => overflowHistory(admin));
  vi.spyOn(session, 'multiRead').mockImplementationOnce((reads) => admin.multiRead(reads).finally(rival));
  expect((await new Queue(session, '/queue').take()).text()).toBe('a');
});

it('a consumer skips an item that is deleted before its claim', async ({ admin }) => {
  const session = await admin.session();
  for (const text of ['a', 'b']) await enqueue(admin, '/queue', text);
  const rival = () => admin.delete('/queue/items/item-0000000000');
  vi.spyOn(session, 'multiRead').mockImplementationOnce((reads) => admin.multiRead(reads).finally(rival));
  expect((await new Queue(session, '/queue').take()).text()).toBe('b');
});

it('a consumer that gives up returns an item that it claims too late', async ({ admin, childrenOf }) => {
  const session = await admin.session();
  const queue = new Queue(session, '/queue');
  await queue.put('a');
  vi.spyOn(session, 'multiRead').mockImplementationOnce((reads) => admin.multiRead(reads).finally(() => sleep(50)));
  await expect(queue.take({ timeoutMs: 10 })).rejects.toMatchObject({ name: 'TimeoutError' });
  await sleep(100);
  expect(await childrenOf('/queue/claims')).toEqual([]);
  expect(await isPending(queue.take())).toBe(false);
});

it('a consumer that gives up while its watches catch up returns the item', async ({ admin, childrenOf }) => {
  const [session, stop] = [await admin.session(), new AbortController()];
  const queue = new Queue(session, '/queue');
  await queue.put('a');
  vi.spyOn(internalsOf(session).caller!.handover, 'untilWatchesCatchUp').mockImplementationOnce(() =>
    Promise.resolve(stop.abort('enough')),
  );
  await expect(queue.take({ signal: stop.signal })).rejects.toBe('enough');
  await settle();
  expect(await childrenOf('/queue/claims')).toEqual([]);
});

it('take rejects if it may not read the items, or not create the claims', async ({ admin }) => {
  const session = await admin.session();
  const [queue, error] = [new Queue(session, '/queue'), refusal('NO_AUTH')];
  await queue.put('a');
  vi.spyOn(session, 'multiRead').mockResolvedValueOnce({ answers: [{ kind: 'failed', error }] } as never);
  await expect(queue.take()).rejects.toBe(error);
  const limit = () => admin.setQuota('/queue', { countHard: 1 });
  vi.spyOn(session, 'multiRead').mockImplementationOnce((reads) => admin.multiRead(reads).finally(limit));
  await expect(queue.take()).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED' });
});

/** Creates the first 1,001 entries, which is more than a page, in each of the queue's `folders`. */
async function fill(admin: Client, ...folders: string[]): Promise<void> {
  for (const folder of folders) {
    await admin.put(`/queue/${folder}`, '');
    const create = (at: number) => admin.create(`/queue/${folder}/item-`, String(at), { sequential: true });
    await Promise.all(Array.from({ length: 1_001 }, (_, at) => create(at)));
  }
}

it(
  'take finds an item behind a page of claims, and one that is released meanwhile',
  { tags: 'slow' },
  async ({ admin }) => {
    await fill(admin, 'items', 'claims');
    const session = await admin.session();
    const queue = new Queue(session, '/queue');
    await queue.put('free');
    // A claim outlives a deleted item, so the pages of the two listings end at different names.
    await admin.delete('/queue/items/item-0000000000');
    expect((await queue.take()).text()).toBe('free');
    const release = () => admin.delete('/queue/claims/item-0000000007');
    vi.spyOn(session, 'multiRead').mockImplementationOnce((reads) => admin.multiRead(reads).finally(release));
    expect((await queue.take()).text()).toBe('7');
  },
);

it('take paces a claim that a quota refuses, warns once, and gets the oldest item', async ({ admin, logged }) => {
  const session = await admin.session();
  const queue = new Queue(session, '/queue');
  for (const text of 'abcdefg') await queue.put(text);
  const first = await queue.take();
  await admin.setQuota('/queue/claims', { countHard: 2 });
  const writes = vi.spyOn(session, 'transaction');
  const taking = queue.take();
  await sleep(2_000);
  expect(writes.mock.calls.length).toBeLessThan(16);
  expect(logged('recipe_failed')).toBe(1);
  await first.acknowledge();
  expect((await taking).text()).toBe('b');
});

it('enqueue pipelines the creates of very deep parents', async ({ admin, childrenOf }) => {
  const path = '/deep'.repeat(100);
  const creates = vi.spyOn(admin, 'create');
  await enqueue(admin, path, 'a');
  expect(creates.mock.settledResults.filter(({ type }) => type === 'rejected')).toHaveLength(1);
  expect(await childrenOf(`${path}/items`)).toHaveLength(1);
});

/** Starts one `take` for each session, in order of arrival. The result has their items so far. */
async function lineUp(...sessions: Session[]): Promise<(string | undefined)[]> {
  const texts: (string | undefined)[] = sessions.map(() => undefined);
  for (const [at, session] of sessions.entries()) {
    new Queue(session, '/queue').take().then(
      (item) => (texts[at] = item.text()),
      () => undefined,
    );
    await settle();
  }
  return texts;
}

/** Adds an item for each letter, all in one write. */
async function putAll(admin: Client, letters: string): Promise<void> {
  await admin.put('/queue/items', '');
  const steps = admin.transaction();
  for (const letter of letters) steps.create('/queue/items/item-', letter, { sequential: true });
  await steps.commit();
  await settle();
}

it('concurrent takes of a session share one listing, and start in order', async ({ admin }) => {
  const session = await admin.session();
  await putAll(admin, 'abcdefghij');
  const [reads, writes] = [vi.spyOn(session, 'multiRead'), vi.spyOn(session, 'transaction')];
  const queue = new Queue(session, '/queue');
  const started: string[] = [];
  await Promise.all(Array.from({ length: 9 }, () => queue.take().then((item) => started.push(item.text()))));
  expect([started.join(''), reads.mock.calls.length, writes.mock.calls.length]).toEqual(['abcdefghi', 1, 2 * 9]);
  expect((await admin.get('/queue/claims')).stat.numChildren).toBe(9);
});

it('concurrent takes do not share a listing for large items', async ({ admin }) => {
  const session = await admin.session();
  const queue = new Queue(session, '/queue');
  for (const letter of 'ab') await queue.put(letter.repeat(40_000));
  const reads = vi.spyOn(session, 'multiRead');
  await Promise.all([queue.take(), queue.take()]);
  expect(reads).toHaveBeenCalledTimes(2);
});

it("takes of one session do not overtake another session's", async ({ admin }) => {
  const [one, other] = [await admin.session(), await admin.session()];
  const texts = await lineUp(one, one, other, one, other);
  await putAll(admin, 'abcd');
  expect(texts).toEqual(['a', 'b', 'c', 'd', undefined]);
});

it('a take does not overtake one of its session that has lost an item to a rival', async ({ admin }) => {
  const session = await admin.session();
  const texts = await lineUp(session, session);
  const rival = () => admin.put('/queue/claims/item-0000000000', '');
  vi.spyOn(session, 'multiRead').mockImplementationOnce((reads) => admin.multiRead(reads).finally(rival));
  await putAll(admin, 'ab');
  expect(texts).toEqual(['b', undefined]);
});

it('a take whose entry is deleted joins again, and the next one gets the oldest item', async ({ admin }) => {
  const session = await admin.session();
  const texts = await lineUp(session, session, session);
  await admin.delete('/queue/takers/lock-0000000001');
  await putAll(admin, 'abc');
  expect(texts).toEqual(['a', 'c', 'b']);
});

it("a take leaves another's entry alone that has the name of its own", async ({ admin }) => {
  const texts = await lineUp(await admin.session());
  await admin.deleteRecursive('/queue');
  const later = await lineUp(await admin.session());
  await putAll(admin, 'a');
  expect([texts, later]).toEqual([[undefined], ['a']]);
});

it('a take goes on waiting for an item when those before it give up', async ({ admin }) => {
  const queue = new Queue(await admin.session(), '/queue');
  const takes = Promise.allSettled([200, 100, Infinity].map((timeoutMs) => queue.take({ timeoutMs })));
  await sleep(300);
  await queue.put('a');
  expect((await takes).map(({ status }) => status)).toEqual(['rejected', 'rejected', 'fulfilled']);
});

it('a take that is aborted while its pipelined claim is in flight returns the item', async ({ admin }) => {
  const [session, stop] = [await admin.session(), new AbortController()];
  await lineUp(session);
  const aborted = new Queue(session, '/queue').take({ signal: stop.signal }).catch((error: unknown) => error);
  await settle();
  const texts = await lineUp(await admin.session());
  const transaction = session.transaction.bind(session);
  vi.spyOn(session, 'transaction').mockImplementation(() => {
    queueMicrotask(() => stop.abort());
    return transaction();
  });
  await putAll(admin, 'ab');
  expect([await aborted, texts]).toEqual([stop.signal.reason, ['b']]);
});

it('consumers without a stream take turns without listing each other', async ({ admin, client }) => {
  const sessions = await Promise.all([1, 2, 3].map(() => client({ stream: false }).session()));
  const texts = await lineUp(...sessions);
  const reads = vi.spyOn(sessions[2]!, 'multiRead');
  await putAll(admin, 'abc');
  expect([texts, reads.mock.calls.length]).toEqual([['a', 'b', 'c'], 1]);
});
