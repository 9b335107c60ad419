import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createClient as createRpcClient } from '@connectrpc/connect';
import * as zkl from '@zkl/client-sdk';
import { lockHolder, type Client } from '@zkl/client-sdk';
import { LockService } from '@zkl/protocol';
import { startTestCluster } from '@zkl/testing';
import { afterAll, describe, expect, it } from 'vitest';
import { startGuarded, tokenOf, transportOf } from '../../auth/support.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster } from '../../support/cluster.ts';
import { NEVER_MS, until } from '../../support/until.ts';

const cleanup = new Cleanup();
const cluster = await startCluster(cleanup, 1);
afterAll(() => cleanup[Symbol.asyncDispose]());
const [client, reader] = [cluster.client(), cluster.client()];
const session = await client.session({ timeoutMs: 120_000 });

const data = 'http://10.0.0.1:80/é';
/** More entries than the first page of a listing has. */
const LONG_QUEUE = 70;

const untilQueued = (path: string, count: number) =>
  until(async () => (await reader.exists(path))?.numChildren === count);

/** Appends entries to a queue as the recipes do, and returns their paths. */
async function join(path: string, prefix: string, count = 1): Promise<string[]> {
  await client.create(path, null, { ifAbsent: true });
  const create = () => session.create(`${path}/${prefix}`, prefix, { mode: 'ephemeralSequential' });
  return (await Promise.all(Array.from({ length: count }, create))).map((created) => created.path);
}

/** A reader that calls `change` with the number of each page that it has received. */
function interleaved(change: (page: number) => unknown): Pick<Client, 'listChildren'> {
  let pages = 0;
  return {
    async listChildren(path, options) {
      const page = await reader.listChildren(path, options);
      await change(++pages);
      return page;
    },
  };
}

type Check = (held: { readonly token: bigint }) => Promise<void>;

async function checkHandle(acquiring: Promise<zkl.Holding>, check: Check): Promise<void> {
  await using held = await acquiring;
  await check(held);
}

describe('lockHolder returns the data and the token of', () => {
  it.each<[name: string, data: string, hold: (path: string, check: Check) => Promise<unknown>]>([
    ['withLock', data, (path, check) => zkl.withLock(client, path, check, { data })],
    ['ifAvailable', data, (path, check) => zkl.withLock(client, path, check, { data, ifAvailable: true })],
    ['withLock without data', '', (path, check) => zkl.withLock(client, path, check)],
    ['Lock', data, (path, check) => checkHandle(new zkl.Lock(session, path, { data }).acquire(), check)],
    ['a write lock', '', (path, check) => checkHandle(new zkl.ReadWriteLock(session, path).acquireWrite(), check)],
    ['an election', data, (path, check) => checkHandle(new zkl.LeaderElection(session, path, { data }).lead(), check)],
    [
      'leaderTerms',
      data,
      async (path, check) => {
        for await (const term of zkl.leaderTerms(client, path, { data })) return await check(term);
      },
    ],
    [
      'a lease',
      data,
      async (path, check) => {
        const held = (await zkl.acquireLease(client, path, { ttlMs: 120_000, data })) as zkl.HeldLease;
        await check(held);
        await zkl.releaseLease(client, held.lease);
      },
    ],
    [
      'LockService',
      'a\ufffd',
      async (path, check) => {
        const service = createRpcClient(LockService, transportOf(cleanup, cluster.server(1).address.port, 'gRPC'));
        const held = await service.acquire({ path, id: randomUUID(), ttlMs: 120_000, data: Uint8Array.of(97, 255) });
        await check(held);
        await service.release({ lease: held.lease });
      },
    ],
  ])('%s, and of its waiter only after the release', async (name, expected, hold) => {
    const path = `/kinds/${name}`;
    expect(await lockHolder(reader, path)).toBeUndefined();
    let waiting: Promise<zkl.Holding> | undefined;
    await hold(path, async ({ token }) => {
      waiting = new zkl.Lock(session, path, { data: 'waiter' }).acquire();
      await untilQueued(path, 2);
      expect(await lockHolder(reader, path)).toEqual({ data: expected, token });
    });
    const next = await waiting!;
    expect(await lockHolder(reader, path)).toEqual({ data: 'waiter', token: next.token });
    await next.release();
    expect(await lockHolder(reader, path)).toBeUndefined();
  });

  it("a partition's owner, until its handler has finished in a shutdown", { tags: 'slow' }, async () => {
    const [old, next] = [cluster.client({ drainTimeoutMs: NEVER_MS }), cluster.client()];
    const saved = Promise.withResolvers<void>();
    const tokens: bigint[] = [];
    const work = async ({ token, signal }: zkl.Held): Promise<void> => {
      tokens.push(token);
      await Promise.all([once(signal, 'abort'), saved.promise]);
    };
    const workers = [zkl.withPartitions(old, '/orders', ['eu'], work, { data: 'old' })];
    await until(() => tokens.length === 1);
    workers.push(zkl.withPartitions(next, '/orders', ['eu'], work, { data: 'next' }));
    const closing = old.close();
    await untilQueued('/orders/partitions/eu', 2);
    expect(await lockHolder(reader, '/orders/partitions/eu')).toEqual({ data: 'old', token: tokens[0] });
    saved.resolve();
    await until(() => tokens.length === 2);
    expect(await lockHolder(reader, '/orders/partitions/eu')).toEqual({ data: 'next', token: tokens[1] });
    await Promise.all([closing, next.close(), ...workers]);
  });

  it('the oldest reader, although a writer waits', async () => {
    const lock = new zkl.ReadWriteLock(session, '/shared');
    const readers = [await lock.acquireRead(), await lock.acquireRead()];
    const writing = lock.acquireWrite();
    await untilQueued('/shared', 3);
    for (const held of readers) {
      expect(await lockHolder(reader, '/shared')).toEqual({ data: '', token: held.token });
      await held.release();
    }
    const { token } = await writing;
    expect(await lockHolder(reader, '/shared')).toEqual({ data: '', token });
  });
});

describe('lockHolder', () => {
  it('finds no holder of a semaphore, nor among children that are no queue entries', async () => {
    await using _ = await new zkl.Semaphore(session, '/permits', 1).acquire();
    expect(await lockHolder(reader, '/permits')).toBeUndefined();

    await client.create('/foreign/INV-0000000000', 'persistent', { parents: true });
    await session.create('/foreign/seen-1700000000', 'a timestamp', { mode: 'ephemeral' });
    await Promise.all(Array.from({ length: LONG_QUEUE }, (_, at) => client.create(`/foreign/child-${at}`)));
    expect(await lockHolder(reader, '/foreign')).toBeUndefined();
    const { token } = await new zkl.Lock(session, '/foreign', { data }).acquire();
    expect(await lockHolder(reader, '/foreign')).toEqual({ data, token });
  });

  it('does not report a waiter that gives up before the holder leaves, between two pages', async () => {
    const [holder] = await join('/pages', 'write-');
    const [waiter, next] = await join('/pages', 'lock-', LONG_QUEUE);
    const { czxid } = (await reader.exists(next!))!;
    const change = (page: number) => page === 1 && client.transaction().delete(waiter!).delete(holder!).commit();
    expect(await lockHolder(interleaved(change), '/pages')).toEqual({ data: 'lock-', token: czxid });
  });

  it('does not report a free lock if it is handed to a new contender between two pages', async () => {
    const [holder] = await join('/handed', 'write-');
    await Promise.all(Array.from({ length: LONG_QUEUE }, (_, at) => client.create(`/handed/other-${at}`)));
    const change = (page: number) => page === 1 && join('/handed', 'lock-').then(() => client.delete(holder!));
    expect(await lockHolder(interleaved(change), '/handed')).toMatchObject({ data: 'lock-' });
  });

  it('returns a holder of a long queue whose holder changes after every read', async () => {
    const entries = await join('/busy', 'lock-', 2 * LONG_QUEUE);
    const handOver = () => client.delete(entries.shift()!);
    expect(await lockHolder(interleaved(handOver), '/busy')).toMatchObject({ data: 'lock-' });
    expect(entries.length).toBeGreaterThan(2 * LONG_QUEUE - 10);
  });

  it('needs only the grant read, and follows a chroot', { tags: 'slow' }, async () => {
    await using own = new Cleanup();
    const { baseUrl } = await startGuarded(own);
    const as = (name: string, chroot?: string): Client =>
      own.use(zkl.createClient({ endpoints: [baseUrl], credentials: { token: tokenOf(name) }, chroot }));
    const check: Check = async ({ token }) => {
      expect(await lockHolder(as('reader'), '/top/app/lock')).toEqual({ data, token });
      expect(await lockHolder(as('reader', '/top'), '/app/lock')).toEqual({ data, token });
      await expect(lockHolder(as('other'), '/top/app/lock')).rejects.toMatchObject({ code: 'NO_AUTH' });
    };
    await zkl.withLock(as('app', '/top/app'), '/lock', check, { data });
  });

  it('fails on a server that is cut off, instead of reporting a former holder', { tags: 'slow' }, async () => {
    await using three = await startTestCluster({ servers: 3 });
    const { id } = await three.leader();
    const follower = (id % 3) + 1;
    const stale = three.client({ of: [follower], discover: false, logger: false });
    const cutOff = async (): Promise<void> => {
      expect(await lockHolder(stale, '/a')).toMatchObject({ data });
      three.isolate(follower);
    };
    await zkl.withLock(three.client({ of: [id], discover: false }), '/a', cutOff, { data });
    await expect(lockHolder(stale, '/a', { timeoutMs: 300 })).rejects.toSatisfy(zkl.isZklError);
  });
});

it('withLock refuses data that is too large for a znode, and leaves no entry', async () => {
  const locking = zkl.withLock(client, '/large', () => expect.unreachable(), { data: 'a'.repeat(2 ** 21) });
  await expect(locking).rejects.toMatchObject({ outcome: 'rejected' });
  expect(await lockHolder(reader, '/large')).toBeUndefined();
});
