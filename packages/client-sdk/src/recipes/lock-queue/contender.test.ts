import { setImmediate as settle } from 'node:timers/promises';
import type { TurnReply } from '@zkl/wire';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { MemoryQueue, QUEUE_PATH } from '../../testing/memory-lock-queue.ts';
import { Contender, acquireIfFree, untilFirst, type QueueOptions } from './contender.ts';
import { QUEUE_PAGE_SIZE } from './entries-ahead.ts';

const LOCK: QueueOptions = { parentPath: QUEUE_PATH, prefix: 'lock-', isParentRequired: true };
const READ: QueueOptions = { ...LOCK, prefix: 'read-', waitsFor: (prefix) => prefix !== 'read-' };

let queue: MemoryQueue;
beforeEach(() => void (queue = new MemoryQueue()));

/** Joins the queue and waits. The state is `waits`, `holds`, `removed` or an error. */
async function join(terms: QueueOptions = LOCK) {
  const entry = await Contender.join(queue.session, terms, undefined, true);
  const outcome = entry.untilFree(undefined).then(
    (isFree) => (isFree ? 'holds' : 'removed'),
    (error: unknown) => error,
  );
  await settle();
  return { entry, state: (): Promise<unknown> => Promise.race([outcome, settle('waits')]) };
}

describe('a waiter does not pass the holder when', () => {
  it('the waiters between them give up', async () => {
    const [holder, second, third, last] = [await join(), await join(), await join(), await join()];
    expect(await holder.state()).toBe('holds');
    for (const { entry } of [third, second]) {
      await entry.leave();
      expect(await last.state()).toBe('waits');
    }
    await holder.entry.leave();
    expect(await last.state()).toBe('holds');
  });

  it('a waiter that has read the queue gives up', async () => {
    queue.add('other-');
    const [second, last] = [await join(), await join()];
    await second.entry.leave();
    expect(await last.state()).toBe('waits');
  });

  it('its watch is reset', async () => {
    const holder = queue.add();
    const waiter = await join();
    queue.resetWatches(holder);
    expect(await waiter.state()).toBe('waits');
  });

  it('a newer znode with the name of its predecessor is deleted', async () => {
    queue.add();
    const predecessor = queue.add();
    queue.delete(predecessor);
    const entry = await Contender.join(queue.session, LOCK, undefined);
    queue.put(predecessor);
    const waiting = entry.untilFree(undefined);
    await settle();
    queue.delete(predecessor);
    expect(await Promise.race([waiting, settle('waits')])).toBe('waits');
  });

  it.each([true, false])('the later of two readers leaves (they have waited: %s)', async (haveWaited) => {
    const earlier = haveWaited ? await join() : undefined;
    const [first, second, writer] = [await join(READ), await join(READ), await join()];
    await earlier?.entry.leave();
    expect([await first.state(), await second.state()]).toEqual(['holds', 'holds']);
    await second.entry.leave();
    expect(await writer.state()).toBe('waits');
    await first.entry.leave();
    expect(await writer.state()).toBe('holds');
  });
});

it.each([
  { isFirst: true, counter: 2, state: 'holds' },
  { isFirst: true, counter: 1, state: 'waits' },
  { isFirst: false, counter: 2, state: 'waits' },
])('the entry with czxid 2 $state if the server reports isFirst: $isFirst for $counter', async (row) => {
  const czxid = { epoch: 0, counter: row.counter };
  queue.add();
  queue.turn = Promise.resolve({ isFirst: row.isFirst, czxid, zxid: czxid } as TurnReply);
  const waiter = await join();
  expect(await waiter.state()).toBe(row.state);
});

describe('a waiter in a long queue that the server will not notify', () => {
  let earlier: string[];
  beforeEach(() => {
    earlier = Array.from({ length: QUEUE_PAGE_SIZE }, () => queue.add());
    queue.turn = Promise.resolve(undefined);
  });

  it('succeeds its predecessor without listing the queue', async () => {
    const multiRead = vi.spyOn(queue.session, 'multiRead');
    const waiter = await join();
    expect(await waiter.state()).toBe('waits');
    for (const path of earlier) queue.delete(path, true);
    expect(await waiter.state()).toBe('holds');
    expect(multiRead.mock.calls.flatMap(([reads]) => reads).filter((read) => 'children' in read)).toEqual([]);
  });

  it('keeps waiting when its predecessor gives up', async () => {
    const waiter = await join();
    queue.delete(earlier.at(-1)!);
    expect(await waiter.state()).toBe('waits');
  });

  it.each(['delete', 'put'] as const)('notices that its entry is gone or replaced (%s)', async (change) => {
    const entry = await Contender.join(queue.session, LOCK, undefined, true);
    queue[change](entry.path);
    expect(await Promise.race([entry.untilFree(undefined), settle('waits')])).toBe(false);
  });

  it('holds the lock if the queue has emptied meanwhile', async () => {
    const entry = await Contender.join(queue.session, LOCK, undefined, true);
    for (const path of earlier) queue.delete(path);
    expect(await Promise.race([entry.untilFree(undefined), settle('waits')])).toBe(true);
  });
});

describe('a waiter does not succeed the holder if', () => {
  const error = new Error('Failed');

  it.each<[string, (path: string) => void, unknown]>([
    ['its entry was deleted', (path) => queue.delete(path), 'removed'],
    ['its entry can no longer be watched', (path) => queue.failWatches(path, error), error],
    ['its session has expired', () => queue.expiry.abort(error), error],
  ])('%s', async (_, lose, state) => {
    const holder = queue.add();
    const waiter = await join();
    lose(waiter.entry.path);
    queue.delete(holder);
    expect(await waiter.state()).toBe(state);
  });

  it.each(['delete', 'put'] as const)('it finds its entry gone or replaced (%s)', async (change) => {
    const holder = queue.add();
    const entry = await Contender.join(queue.session, LOCK, undefined);
    queue.delete(holder);
    queue[change](entry.path);
    expect([await entry.isFree(), await entry.untilFree(undefined)]).toEqual([undefined, false]);
  });
});

it('an acquisition joins again after losing its entry, and leaves on an abort', async () => {
  const holder = queue.add();
  const abort = new AbortController();
  const outcome = untilFirst(queue.session, LOCK, { signal: abort.signal }).catch((error: unknown) => error);
  await settle();
  queue.delete(queue.paths[1]!);
  const next = queue.add();
  queue.delete(holder);
  await settle();
  expect(queue.paths).toHaveLength(2);
  abort.abort();
  expect(await Promise.race([outcome, settle('waits')])).toBe(abort.signal.reason);
  expect(queue.paths).toEqual([next]);
});

it('of two tries that both join, one holds the lock and the other leaves', async () => {
  const [first, second] = await Promise.all([acquireIfFree(queue.session, LOCK), acquireIfFree(queue.session, LOCK)]);
  expect([first?.token, second, queue.paths.length]).toEqual([1n, undefined, 1]);
  await first?.release();
  expect(queue.paths).toEqual([]);
});

it("a release does not delete a newer entry with the holder's name", async () => {
  const [first, second] = [await join(), await join()];
  await first.entry.leave();
  expect(await second.state()).toBe('holds');
  queue.put(second.entry.path);
  await second.entry.leave();
  expect(queue.paths).toEqual([second.entry.path]);
});

it('a holder that never waited learns that its entry was deleted', async () => {
  const { entry } = await join();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { signal } = entry.hold();
  vi.runOnlyPendingTimers();
  queue.delete(entry.path);
  expect(signal.aborted).toBe(true);
});

it('a join that is aborted on its way leaves no entry', async () => {
  const abort = new AbortController();
  const joining = Contender.join(queue.session, LOCK, abort.signal);
  abort.abort();
  await expect(joining).rejects.toBe(abort.signal.reason);
  await settle();
  expect(queue.paths).toEqual([]);
});

it('a try succeeds behind entries that do not block it', async () => {
  queue.add('read-');
  const holding = await acquireIfFree(queue.session, READ);
  expect(holding?.token).toBe(2n);
  await holding?.release();
});

it('a persistent child is no contender, even with the name of one', async () => {
  queue.put(queue.add(), 0n);
  const waiter = await join();
  expect(await waiter.state()).toBe('holds');
});

it('an entry is not free if its session expires during the read', async () => {
  queue.add('read-');
  const reading = (await Contender.join(queue.session, READ, undefined)).isFree();
  queue.expiry.abort();
  await expect(reading).rejects.toBe(queue.expiry.signal.reason);
});

it('a try does not report a held lock if its session expires during the read', async () => {
  queue.add();
  const trying = acquireIfFree(queue.session, LOCK);
  queue.expiry.abort();
  await expect(trying).rejects.toBe(queue.expiry.signal.reason);
});

it.each(['a watch', 'the server'])('a turn that %s reports is void if the session is overdue', async (source) => {
  const [holder, turn] = [queue.add(), Promise.withResolvers<TurnReply>()];
  if (source === 'the server') queue.turn = turn.promise;
  const waiter = await join();
  // After a pause of the process, only a read of the signal detects the expiry.
  Object.assign(queue.session, { signal: AbortSignal.abort('expired') });
  const czxid = { epoch: 0, counter: 2 };
  queue.delete(holder);
  turn.resolve({ isFirst: true, czxid, zxid: czxid } as TurnReply);
  expect(await waiter.state()).toBe('expired');
});

it('a waiter reads the queue if the request for its turn is lost', async () => {
  const holder = queue.add();
  queue.turn = Promise.resolve(undefined);
  const waiter = await join();
  queue.delete(holder);
  expect(await waiter.state()).toBe('holds');
});

it('a lock passes along its queue without a listing', async () => {
  const list = vi.spyOn(queue.session, 'multiRead');
  for (const { entry, state } of [await join(), await join(), await join(), await join()]) {
    expect(await state()).toBe('holds');
    await entry.leave();
  }
  expect(list).not.toHaveBeenCalled();
});
