import { encodeCommand, finishRead } from '@zkl/state-machine';
import { assert, expect, onTestFinished, test, vi } from 'vitest';
import { TestTree } from '../../testing/test-tree.ts';
import { isQueued, LockQueues } from './lock-queues.ts';

function setUp({ otherChildren = 0, changesMax = 10_000, bytesMax = 1 << 20 } = {}) {
  const tree = new TestTree({ changesMax });
  const queues = new LockQueues(tree.history, tree.state, bytesMax);
  tree.create('/l');
  for (let n = 0; n < otherChildren; n++) tree.create(`/l/b${n}`);
  const stepsFor = (secretHash: Uint8Array) => queues.read('/l', secretHash, () => true);
  const join = (prefix = 'lock-', secretHash = crypto.getRandomValues(new Uint8Array(32))) => {
    const session = tree.apply({ kind: 'sessionOpen', timeoutMs: 1_000, secretHash })[0]!.zxid;
    const command = { kind: 'create', path: `/l/${prefix}`, data: null, mode: 'ephemeralSequential' } as const;
    const [created] = tree.applyBytes(1_000, encodeCommand(command, { session }));
    assert(created?.kind === 'created');
    const { path, zxid: czxid } = created;
    const turns: boolean[] = [];
    const wait = () => queues.add({ lock: '/l', name: path.slice(3), czxid, onTurn: (isFirst) => turns.push(isFirst) });
    return { path, czxid, turns, wait, read: () => finishRead(stepsFor(secretHash)) };
  };
  const leave = (...entries: { path: string }[]): void => {
    for (const { path } of entries) tree.delete(path);
    queues.pump();
  };
  return { tree, queues, join, leave, stepsFor, listings: vi.spyOn(tree.state, 'children') };
}

test('a queue is listed once, and each handover notifies only the next waiter, whatever its prefix', () => {
  const { join, leave, listings } = setUp();
  const entries = [join('write-'), join()];
  entries[1]!.wait();
  for (const prefix of ['a-', 'é', 'lock-', '']) entries.push(join(prefix));
  for (const entry of entries.slice(2)) entry.wait();
  while (entries.length > 1) {
    expect(entries.at(-1)!.read().holder?.path).toBe(entries[0]!.path);
    leave(entries.shift()!);
    expect(entries.map(({ turns }) => turns)).toEqual(entries.map((_, at) => (at === 0 ? [true] : [])));
  }
  expect(listings).toHaveBeenCalledTimes(1);
});

test('entries that are created or deleted behind the cursor of the listing are not missed', () => {
  const { tree, join, stepsFor } = setUp({ otherChildren: 300 });
  const secretHash = new Uint8Array(32);
  const deleted = join('a-', secretHash);
  const steps = stepsFor(secretHash);
  expect(steps.next().done).toBe(false);
  tree.delete(deleted.path);
  const [holder, own] = [join('a-'), join('lock-', secretHash)];
  expect(finishRead(steps)).toMatchObject({ own: { path: own.path }, holder: { path: holder.path } });
});

test('an incomplete queue takes no waiter', () => {
  const { join } = setUp({ otherChildren: 1_100 });
  join('write-');
  const waiter = join('a-');
  expect([waiter.wait(), waiter.wait(), waiter.turns]).toEqual([false, true, []]);
});

test('a waiter that is deleted with the holder gets no turn, even if its name is used again', () => {
  const { tree, join, leave } = setUp();
  const [holder, waiter] = [join(), join()];
  waiter.wait();
  leave(holder, waiter, { path: '/l' });
  tree.create('/l');
  leave(join());
  expect(join().path).toBe(waiter.path);
  expect([waiter.wait(), waiter.turns]).toEqual([false, [false]]);
});

test.each(['an overflow of the history', 'a restore'])('a queue is listed again after %s', async (cause) => {
  const { tree, join, leave } = setUp({ changesMax: 16 });
  const [holder, waiter] = [join(), join()];
  waiter.wait();
  const missed = join();
  if (cause === 'a restore') await tree.restore();
  else for (let n = 0; n < 100; n++) tree.set('/l', '');
  const last = join();
  leave(holder);
  expect(waiter.turns).toEqual([false]);
  leave(waiter);
  expect(last.read().holder?.path).toBe(missed.path);
});

test.each([
  { bytesMax: 1 << 20, idleMs: 2_000, count: 1 },
  { bytesMax: 1 << 20, idleMs: 61_000, count: 2 },
  { bytesMax: 1, idleMs: 2_000, count: 2 },
])('a queue without waiters is forgotten, sooner if memory is short: %o', ({ bytesMax, idleMs, count }) => {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  const { join, leave, listings } = setUp({ bytesMax });
  const [holder, waiter] = [join(), join(), join()];
  waiter.wait();
  clock.mockReturnValue(idleMs);
  leave();
  leave(holder);
  expect(waiter.turns).toEqual([true]);
  clock.mockReturnValue(2 * idleMs);
  waiter.read();
  expect(listings).toHaveBeenCalledTimes(count);
});

test('a caller waits for the first entry, unless that is its own', () => {
  const { queues, join, leave, stepsFor } = setUp();
  const stranger = new Uint8Array(32);
  leave(join());
  const holder = join();
  expect(holder.read()).toMatchObject({ own: { path: holder.path }, holder: undefined });
  expect(finishRead(stepsFor(stranger))).toMatchObject({ holder: { path: holder.path }, nextNumber: 2 });
  expect(finishRead(queues.read('/missing', stranger, () => true))).toEqual({ nextNumber: 0 });
});

test("a caller's own entry is its oldest one that is left", () => {
  const { join, leave } = setUp();
  const secretHash = new Uint8Array(32);
  const [older, newer] = [join('b-', secretHash), join('a-', secretHash), join()];
  expect(newer.read().own?.path).toBe(older.path);
  leave(older);
  expect(newer.read().own?.path).toBe(newer.path);
});

test("a change of the holder's data does not pass the lock on", () => {
  const { tree, join, leave } = setUp();
  const [holder, waiter] = [join(), join()];
  waiter.wait();
  tree.set(holder.path, 'progress');
  leave();
  expect(waiter.turns).toEqual([]);
});

test('a persistent child, or an ephemeral znode that is no entry, does not affect the queue', () => {
  const { tree, join, leave } = setUp();
  tree.create('/l/invoice-0000000000');
  const [holder, waiter] = [join(), join()];
  waiter.wait();
  const { session } = holder.read().own!;
  for (const path of ['/l/note', '/other']) {
    tree.applyBytes(1_000, encodeCommand({ kind: 'create', path, data: null, mode: 'ephemeral' }, { session }));
    leave({ path });
  }
  leave(holder);
  expect(waiter.turns).toEqual([true]);
});

test('an entry that both the history and the listing report is queued once', () => {
  const { join, leave, stepsFor } = setUp({ otherChildren: 300 });
  stepsFor(new Uint8Array(32)).next();
  const [holder, waiter] = [join(), join()];
  waiter.wait();
  leave(holder);
  expect(waiter.turns).toEqual([true]);
});

test.each([0, 1])('of two entries with the same number, the other holds the lock when entry %i leaves', (index) => {
  const { tree, join, leave } = setUp();
  const [writer, waiter] = [join('write-'), join()];
  const { session } = writer.read().own!;
  const path = '/l/read-0000000000';
  tree.applyBytes(1_000, encodeCommand({ kind: 'create', path, data: null, mode: 'ephemeral' }, { session }));
  const paths = [writer.path, path];
  leave({ path: paths[index]! });
  expect(waiter.read().holder?.path).toBe(paths[1 - index]);
});

test('a waiter keeps its turn when another waiter of its entry is removed, even twice', () => {
  const { queues, join, leave } = setUp();
  const [holder, waiter] = [join(), join()];
  const repeat = { lock: '/l', name: 'lock-0000000001', czxid: waiter.czxid, onTurn: () => expect.unreachable() };
  expect([waiter.wait(), queues.add(repeat)]).toEqual([true, true]);
  queues.remove(repeat);
  queues.remove(repeat);
  leave(holder);
  expect(waiter.turns).toEqual([true]);
});

test('a deleted entry is not queued, even if its name is used again', () => {
  const { tree, join, leave } = setUp();
  const entry = join();
  expect(isQueued(tree.state, entry)).toBe(true);
  leave(entry, { path: '/l' });
  expect([isQueued(tree.state, entry), entry.wait()]).toEqual([false, false]);
  tree.create('/l');
  expect([join().path, isQueued(tree.state, entry)]).toEqual([entry.path, false]);
});
