/** Tests of `cancelLock` and of the option `preempt`. */
import { once } from 'node:events';
import {
  acquireLease,
  cancelLock,
  createClient,
  lockHolder,
  withLock,
  withPermit,
  type Client,
  type Held,
  type WaitingLockOptions,
} from '@zkl/client-sdk';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { ReadWriteLock } from '@zkl/client-sdk/recipes/read-write-lock';
import { Semaphore } from '@zkl/client-sdk/recipes/semaphore';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { EntryCancellation } from '../../../packages/client-sdk/src/recipes/lock-queue/entry-cancellation.ts';
import { Preemption } from '../../../packages/client-sdk/src/recipes/lock-queue/preemption.ts';
import { abandonHandles, Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { aroundCommits } from '../lock-failures/permits.ts';

const cleanup = new Cleanup();
let client: Client;
let other: Client;
let endpoint: string;

beforeAll(async () => {
  ({ baseUrl: endpoint } = await startServer(cleanup));
  client = cleanup.use(createClient({ endpoints: [endpoint] }));
  other = cleanup.use(createClient({ endpoints: [endpoint] }));
});

afterAll(async () => {
  abandonHandles(client);
  await cleanup[Symbol.asyncDispose]();
});

const CANCELLED = { code: 'CANCELLED', outcome: 'rejected', retryable: false };
const BRIEFLY = { timeoutMs: 300 };
const aborted = async (signal: AbortSignal): Promise<unknown> => signal.aborted || once(signal, 'abort');
const queueOf = async (path: string) => (await other.listChildren(path, { withStat: true })).children;
const untilQueued = (path: string, count: number) =>
  until(`${count} entries`, async () => (await other.exists(path))?.numChildren === count);

/** Starts a call whose function waits for its signal, and then for `finish`. */
function call(path: string, options: WaitingLockOptions = {}, via = client) {
  const [started, finished] = [Promise.withResolvers<Held>(), Promise.withResolvers<void>()];
  const fn = vi.fn<(held: Held) => Promise<void>>(async (held) => {
    started.resolve(held);
    await aborted(held.signal);
    await finished.promise;
  });
  const end = withLock(via, path, fn, options).catch((error: unknown) => error);
  return { fn, end, started: started.promise, finish: finished.resolve };
}

it.each([true, false])('preempt cancels all earlier calls, and waits for the holder (stream: %s)', async (stream) => {
  await using via = createClient({ endpoints: [endpoint], stream });
  const path = `/preempt-${stream}`;
  const holder = call(path, { data: 'first' }, via);
  const { signal } = await holder.started;
  const waiters = [call(path, {}, via), call(path, { data: '' }, via), call(path, { data: '\ud800' }, via)];
  await untilQueued(path, 4);
  const handle = new Lock(await client.session(), path).acquire().catch((error: unknown) => error);
  await untilQueued(path, 5);

  const newest = vi.fn<() => string>(() => 'done');
  const result = withLock(other, path, newest, { preempt: true });
  for (const end of [handle, ...waiters.map((waiter) => waiter.end)]) expect(await end).toMatchObject(CANCELLED);
  await aborted(signal);
  await untilQueued(path, 2);
  expect(await lockHolder(other, path)).toMatchObject({ data: 'first' });
  expect(newest).not.toHaveBeenCalled();
  holder.finish();
  expect(await holder.end).toMatchObject(CANCELLED);
  expect(await result).toBe('done');
  for (const { fn } of waiters) expect(fn).not.toHaveBeenCalled();
});

it.each([true, false])('a cancelled waiter does not start if its turn comes at once (stream: %s)', async (stream) => {
  await using via = createClient({ endpoints: [endpoint], stream });
  const path = `/at-once-${stream}`;
  await new Lock(await client.session(), path).acquire();
  // A first call on a new client may wait with watches instead of for its turn.
  await withLock(via, `${path}-warm`, () => undefined);
  const waiter = call(path, {}, via);
  await untilQueued(path, 2);
  const [first, second] = await queueOf(path);
  await other.transaction().set(second!.path, null).delete(first!.path).commit();
  expect(await Promise.race([waiter.end, waiter.started])).toMatchObject(CANCELLED);
  expect(waiter.fn).not.toHaveBeenCalled();
});

it('of a burst of preempting calls the last one runs, and the writes do not grow quadratically', async () => {
  const holder = call('/burst');
  await holder.started;
  const before = (await other.exists('/burst'))!.czxid;
  const calls = Array.from({ length: 60 }, (_, at) => withLock(client, '/burst', () => at, { preempt: true }));
  const earlier = await Promise.allSettled(calls.slice(0, -1));
  expect(earlier).toMatchObject(earlier.map(() => ({ reason: CANCELLED })));
  holder.finish();
  expect(await calls.at(-1)).toBe(59);
  expect((await other.create('/after-burst')).zxid - before).toBeLessThan(900n);
});

it('cancelLock stops only the holder, unless it is asked for the waiters too', async () => {
  const first = call('/stop');
  const { token } = await first.started;
  const [second, third] = [call('/stop'), call('/stop')];
  await untilQueued('/stop', 3);
  expect(await cancelLock(other, '/stop', { token: token + 1n, waiters: true })).toEqual({ outcome: 'notHeld' });
  expect(await cancelLock(other, '/stop', { token })).toEqual({ outcome: 'cancelled' });
  expect((await first.started).signal.reason).toMatchObject(CANCELLED);
  expect(await cancelLock(other, '/stop')).toEqual({ outcome: 'cancelled' });
  // Two requests and two confirmations of two writes each: no confirmation was confirmed in turn.
  expect((await queueOf('/stop')).map(({ stat }) => stat!.version)).toEqual([6, 0, 0]);
  first.finish();
  second.finish();
  await second.started;
  expect(await cancelLock(other, '/stop', { waiters: true })).toEqual({ outcome: 'cancelled' });
  expect(await Promise.all([first.end, second.end, third.end])).toMatchObject([CANCELLED, CANCELLED, CANCELLED]);
  expect(third.fn).not.toHaveBeenCalled();
});

it('handles are aborted, and keep the lock until their release', async () => {
  const lock = new ReadWriteLock(await client.session(), '/shared');
  const readers = [await lock.acquireRead(), await lock.acquireRead()];
  const writing = lock.acquireWrite();
  await untilQueued('/shared', 3);
  expect(await cancelLock(other, '/shared')).toEqual({ outcome: 'cancelled' });
  expect(readers.map(({ signal }) => signal.reason as unknown)).toMatchObject([CANCELLED, CANCELLED]);
  expect(await queueOf('/shared')).toHaveLength(3);
  for (const reader of readers) await reader.release();
  await using writer = await writing;
  expect(writer.signal.aborted).toBe(false);
  expect(await cancelLock(other, '/shared')).toEqual({ outcome: 'cancelled' });
});

it('work inside a cancelled function ends with CANCELLED, whether it waits or runs', async () => {
  await using _ = await new Semaphore(await other.session(), '/full', 1).acquire();
  const inside = Promise.withResolvers<void>();
  let nested: unknown;
  const outer = withLock(client, '/outer', async ({ signal }) => {
    nested = await Promise.allSettled([
      withPermit(client, '/full', 1, () => undefined, { signal }),
      withPermit(client, '/free', 1, () => (inside.resolve(), aborted(signal))),
    ]);
  }).catch((error: unknown) => error);
  await inside.promise;
  await cancelLock(other, '/outer');
  expect(await outer).toMatchObject(CANCELLED);
  expect(nested).toMatchObject([{ reason: CANCELLED }, { reason: CANCELLED }]);
});

it('a write of other data to an entry cancels nothing', async () => {
  const held = await new Lock(await client.session(), '/relabel', { data: 'a' }).acquire();
  const waiting = withLock(client, '/relabel', ({ signal }) => signal.aborted);
  await untilQueued('/relabel', 2);
  for (const { path } of await queueOf('/relabel')) await other.set(path, 'a note');
  expect(await cancelLock(other, '/relabel', BRIEFLY)).toEqual({ outcome: 'unconfirmed' });
  expect(held.signal.aborted).toBe(false);
  await held.release();
  expect(await waiting).toBe(false);
});

it('cancelLock claims no stop of a holder that does not listen', async () => {
  const session = await client.session();
  await acquireLease(client, '/lease', { ttlMs: 60_000 });
  const term = await new LeaderElection(session, '/leader').lead();
  const permit = await new Semaphore(session, '/permits', 1).acquire();
  const entries = ['/old/lock-', '/kazoo/0123abcd__lock__', '/mixed/read-'];
  for (const path of entries) await session.create(path, 'x', { mode: 'ephemeralSequential', parents: true });
  await new ReadWriteLock(session, '/mixed').acquireRead();

  const deaf = ['/lease', '/leader', '/old', '/old', '/kazoo', '/mixed', '/permits/permits'];
  const results = await Promise.all([...deaf, '/permits', '/missing'].map((path) => cancelLock(other, path, BRIEFLY)));
  expect(results.map(({ outcome }) => outcome)).toEqual([...deaf.map(() => 'unconfirmed'), 'notHeld', 'notHeld']);
  expect([term.signal.aborted, permit.signal.aborted]).toEqual([false, false]);
  expect(await queueOf('/kazoo')).toMatchObject([{ stat: { version: 0 } }]);

  // Another request, and a release that tells the next waiter its position, set the entry too.
  const cancelling = cancelLock(other, '/old');
  await until('the request', async () => (await queueOf('/old'))[0]!.stat!.version === 3);
  const { path } = (await queueOf('/old'))[0]!;
  await session.set(path, 'x');
  await session.transaction().set(path, 'x').delete(path).commit();
  expect(await cancelling).toEqual({ outcome: 'released' });
});

it('cancelLock misses no early confirmation, and awaits a holder whose data has changed', async () => {
  await using session = await client.session();
  const add = () => session.create('/early/read-', 'a', { mode: 'ephemeralSequential', parents: true });
  const entries = [await add(), await add(), await add()];
  const confirm = (path: string) => other.transaction().set(path, 'a').set(path, 'a').commit();
  // The requests begin at the end of the queue, and each holder confirms at once.
  aroundCommits(session, (commit) => {
    const { path } = entries.pop()!;
    return commit().finally(() => confirm(path));
  });
  expect(await cancelLock(session, '/early')).toEqual({ outcome: 'cancelled' });

  await using relabelled = await client.session();
  const { path } = await relabelled.create('/changed/lock-', 'a', { mode: 'ephemeralSequential', parents: true });
  aroundCommits(relabelled, async (commit) => {
    await other.set(path, 'b');
    return commit().finally(() => confirm(path));
  });
  expect(await cancelLock(relabelled, '/changed')).toEqual({ outcome: 'cancelled' });
});

it('a holder takes neither its own confirmation nor a later entry of its name for a request', async () => {
  await using session = await client.session();
  const { path, zxid: czxid } = await session.create('/echo/lock-0000000000', null, { parents: true });
  const options = { parentPath: '/echo', prefix: 'lock-' };
  const cancellation = new EntryCancellation(session, { path, czxid }, options, () => undefined);
  const echo = Promise.withResolvers<boolean>();
  // The holder reads its confirmation before it has the response to that write.
  aroundCommits(session, (commit) =>
    commit().finally(async () => {
      echo.resolve(cancellation.isCancelled());
      for (let reads = 0; reads < 2; reads++) await session.get(path);
    }),
  );
  await other.set(path, null);
  cancellation.watch.onSet(czxid + 1n);
  expect(await echo.promise).toBe(false);
  await other.transaction().delete(path).create(path).commit();
  expect(await cancellation.isCancelled()).toBe(false);
});

it('a holder finds a request that came before its turn, of which the server said nothing', async () => {
  await new Lock(await client.session(), '/silent').acquire();
  await using session = await client.session();
  const turn = Promise.withResolvers<object>();
  Object.assign(session, { awaitTurn: () => turn.promise });
  const acquiring = new Lock(session, '/silent').acquire();
  await untilQueued('/silent', 2);
  const [first, second] = await queueOf('/silent');
  const { zxid } = await other.transaction().set(second!.path, null).delete(first!.path).commit();
  const split = (value: bigint) => ({ epoch: Number(value >> 32n), counter: Number(BigInt.asUintN(32, value)) });
  turn.resolve({ isFirst: true, czxid: split(second!.stat!.czxid), zxid: split(zxid) });
  await using held = await acquiring;
  await aborted(held.signal);
  expect(held.signal.reason).toMatchObject(CANCELLED);
});

it('holders whose watches were refused are reached too', { tags: 'slow' }, async () => {
  const { baseUrl } = await startServer(cleanup, { limits: { watchesPerStreamMax: 1 } });
  await using limited = createClient({ endpoints: [baseUrl] });
  await using session = await limited.session();
  const paths = Array.from({ length: 200 }, (_, at) => `/many/${at}`);
  const holdings = await Promise.all(paths.map((path) => new Lock(session, path).acquire()));
  // Only the first round of the poll reads all entries. The later ones ask the change history.
  for (const path of paths.slice(-3)) expect(await cancelLock(limited, path)).toEqual({ outcome: 'cancelled' });
  expect(holdings.filter(({ signal }) => signal.aborted)).toHaveLength(3);
  await Promise.all(holdings.map((holding) => holding.release()));
});

it('a client with a chroot cancels its own lock', async () => {
  await other.create('/tenant');
  await using tenant = createClient({ endpoints: [endpoint], chroot: '/tenant' });
  await using held = await new Lock(await tenant.session(), '/lock').acquire();
  expect(await cancelLock(tenant, '/lock')).toEqual({ outcome: 'cancelled' });
  expect(held.signal.aborted).toBe(true);
});

/** Queues a preempting call behind an entry that ignores it. */
async function behindDeafHolder(path: string) {
  const session = cleanup.use(await other.session());
  const deaf = await session.create(`${path}/lock-`, null, { mode: 'ephemeralSequential', parents: true });
  const waiter = call(path, { preempt: true });
  waiter.finish();
  await until('the request', async () => (await other.exists(deaf.path))!.version === 1);
  const dropEntry = () => session.transaction().delete(`${path}/lock-0000000001`);
  return { waiter, deaf, dropEntry };
}

it('a preempting call that has lost its entry rejoins if no call has come since', async () => {
  const { waiter, deaf, dropEntry } = await behindDeafHolder('/rejoin');
  await dropEntry().delete(deaf.path).commit();
  await waiter.started;
  expect(await cancelLock(other, '/rejoin')).toEqual({ outcome: 'cancelled' });
  await waiter.end;
});

it.each(['waits', 'has left', 'may have come'])('it does not rejoin if a newer call %s', async (kind) => {
  const path = `/overtaken-${kind.length}`;
  const { waiter, deaf, dropEntry } = await behindDeafHolder(path);
  const steps = dropEntry().delete(deaf.path);
  if (kind === 'may have come') steps.delete(path).create(path);
  else steps.create(`${path}/lock-`, null, { mode: 'ephemeralSequential' });
  if (kind === 'has left') steps.delete(`${path}/lock-0000000002`);
  const { zxid } = await steps.commit();
  expect(await Promise.race([waiter.end, waiter.started])).toMatchObject({ code: 'LOCK_LOST' });
  // An entry of its own would look like a newer call to the newest.
  expect((await other.exists(path))!.pzxid).toBe(zxid);
});

it('it does not run if a newer call comes between its check and its rejoin', async () => {
  await using session = await client.session();
  const preemption = new Preemption();
  const join = () => session.create('/raced/lock-', null, { mode: 'ephemeralSequential', parents: true });
  const afterJoin = ({ path, zxid }: { path: string; zxid: bigint }) =>
    preemption.afterJoin({ path, czxid: zxid }, '/raced');
  afterJoin(await join());
  await expect(preemption.checkRejoin(session, '/deleted')).rejects.toMatchObject({ code: 'LOCK_LOST' });
  await preemption.checkRejoin(session, '/raced');
  await join();
  await expect(join().then(afterJoin)).rejects.toMatchObject({ code: 'LOCK_LOST' });
});

it.each([true, false])('one call can choose between preempt and ifAvailable (preempt: %s)', async (isNew) => {
  const holder = call(`/either-${isNew}`);
  await holder.started;
  holder.finish();
  const result = await withLock(other, `/either-${isNew}`, () => 'ran', { preempt: isNew, ifAvailable: !isNew });
  expect(result).toBe(isNew ? 'ran' : undefined);
});

it('refuses options that make no sense', async () => {
  const calls = [
    withLock(client, '/a', () => 0, { preempt: true, ifAvailable: true }),
    withPermit(client, '/a', 1, () => 0, { preempt: true } as never),
    cancelLock(client, '/a', { token: 1 } as never),
    // These would cancel any holder.
    cancelLock(client, '/a', { fencingToken: 1n } as never),
    cancelLock(client, '/a', 1n as never),
  ];
  expect(await Promise.allSettled(calls)).toMatchObject(calls.map(() => ({ reason: { code: 'BAD_ARGUMENTS' } })));
});
