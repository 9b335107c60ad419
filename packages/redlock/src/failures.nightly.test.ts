/** What no lock on one Redis can promise. */
// @module-tag stepped-clock
import { acquireLease } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ExecutionError, Redlock } from './index.ts';

const once = { retryCount: 0 };
const forEver = { retryCount: -1 };
let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startTestCluster({ servers: 3 });
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function replaceLeader(): Promise<void> {
  const { id } = await cluster.killLeader();
  await cluster.restart(id);
  await cluster.whenServing();
}

it('a lock is kept within `using` while the leader is killed twice, and nobody else gets it', async () => {
  const client = cluster.client();
  const [holder, other] = [new Redlock(client), new Redlock(cluster.client(), once)];
  const stat = async () => (await client.exists('/redlock/lock-kept'))!;
  let first = 0n;
  // Extended every second.
  await holder.using(['kept'], 20_000, { automaticExtensionThreshold: 19_000 }, async (signal) => {
    first = (await stat()).czxid;
    for (let killed = 0; killed < 2; killed++) {
      const { version } = await stat();
      await replaceLeader();
      await expect.poll(async () => (await stat()).version, { timeout: 10_000 }).toBeGreaterThan(version);
      await expect(other.acquire(['kept'], 1_000)).rejects.toBeInstanceOf(ExecutionError);
    }
    expect([signal.aborted, signal.error]).toEqual([false, undefined]);
    expect((await stat()).czxid).toBe(first);
  });
  const next = await other.acquire(['kept'], 1_000);
  expect(BigInt(next.value)).toBeGreaterThan(first);
  await next.release();
});

it('of many that take turns no two hold a lock at the same time, while the leader is killed', async () => {
  const locks = [1, 2, 3].map(() => new Redlock(cluster.client(), forEver));
  let holders = 0;
  const seen: number[] = [];
  const tokens: bigint[] = [];
  const turns = Array.from({ length: 30 }, async (_, index) => {
    const lock = await locks[index % 3]!.acquire(['turns'], 30_000);
    seen.push((holders += 1));
    tokens.push(BigInt(lock.value));
    if (seen.length === 10) await replaceLeader();
    holders -= 1;
    await lock.release();
  });
  await Promise.all(turns);
  expect(seen).toEqual(Array.from({ length: 30 }, () => 1));
  expect(tokens).toEqual([...tokens].sort((a, b) => (a < b ? -1 : 1)));
});

describe('when a holder is lost', () => {
  it('its lock is free after its duration, and not before', async () => {
    const client = cluster.client();
    const lock = await new Redlock(client).acquire(['left'], 1_000);
    await client.close();
    const next = await new Redlock(cluster.client(), forEver).acquire(['left'], 1_000);
    expect(Date.now()).toBeGreaterThan(lock.expiration);
    await next.release();
  });

  it('whoever waits takes its lock, though the cluster has not removed it yet', async () => {
    const client = cluster.client();
    await client.create('/redlock', null, { ifAbsent: true });
    await client.create('/redlock/lock-stale', '50 somebody', { ttlMs: 600_000 });
    const lock = await new Redlock(client, forEver).acquire(['stale'], 10_000);
    expect((await client.get('/redlock/lock-stale')).text()).toMatch(/^10000 /);
    await lock.release();
  });
});

it('without a majority of the servers it says so, and a function loses its lock in time', async () => {
  await using alone = await startTestCluster({ servers: 3 });
  const redlock = new Redlock(alone.client({ timeoutMs: 2_000 }));
  let error: Error | undefined;
  const using = redlock.using(['lost'], 700, async (signal) => {
    await Promise.all([alone.server(1).kill(), alone.server(2).kill()]);
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
    ({ error } = signal);
  });
  await expect(using).rejects.toMatchObject({ name: 'ExecutionError', cause: { retryable: true } });
  expect(error).toBeInstanceOf(Error);
});

it('`using` keeps a lock that lasts longer than a timer can', async () => {
  const error = await new Redlock(cluster.client()).using(['month'], 30 * 86_400_000, async (signal) => {
    // A timer with too long a delay fires after 1 ms, and so before this one.
    await new Promise((resolve) => setTimeout(resolve, 2));
    return signal.error;
  });
  expect(error).toBeUndefined();
});

it('is refused without a list of resources', async () => {
  await expect(new Redlock(cluster.client()).acquire('abc' as never, 1_000)).rejects.toThrow(
    'an array, such as ["abc"]',
  );
});

it.each([[[]], [['a', 'b']], [{}], [undefined]])('is refused without one client: %o', (clients) => {
  expect(() => new Redlock(clients as never)).toThrow('needs exactly one client from @zkl/client-sdk');
});

it('the writes of an acquisition do not grow with the number of waiters', async () => {
  const client = cluster.client();
  const before = await client.put('/mark', '');
  const turns = Array.from({ length: 50 }, async () => {
    const lock = await new Redlock(client, forEver).acquire(['busy'], 60_000);
    await lock.release();
  });
  await Promise.all(turns);
  expect((await client.put('/mark', '')).zxid - before.zxid).toBeLessThan(50 * 5);
});

it('a waiter that gives up, or that needs another resource too, does not delay those behind it', async () => {
  const redlock = new Redlock(cluster.client(), forEver);
  const take = (...resources: string[]) => redlock.acquire(resources, 600_000);
  const giveUp = () => expect(redlock.acquire(['a'], 1_000, { retryCount: 1 })).rejects.toBeInstanceOf(ExecutionError);
  const [a, b] = [await take('a'), await take('b')];
  const [first, both, single, last] = [giveUp(), take('a', 'b'), take('a'), giveUp()];
  await Promise.all([first, last]);
  await a.release();
  await (await single).release();
  await b.release();
  await (await both).release();
});

it('the inspector lists held resources with their tokens, page by page after the other locks', async () => {
  await cluster.client().create('/listed');
  const client = cluster.client({ chroot: '/listed' });
  const lock = await (await new Redlock(client).acquire(['a', 'b'], 60_000)).extend(90_000);
  await client.put('/redlock/lock-not-a-lock', '1 x');
  await acquireLease(client, '/z', { ttlMs: 60_000 });
  const inspector = new Inspector(client);
  const first = await inspector.listLocks('/', { pageSize: 2 });
  const second = await inspector.listLocks('/', { cursor: first.next });
  const holders = [{ sessionId: 0n, token: BigInt(lock.value) }];
  expect(first.locks).toMatchObject([{ path: '/z' }, { path: '/redlock/lock-a', holders }]);
  expect(second).toMatchObject({ locks: [{ path: '/redlock/lock-b', holders }], next: undefined });
  expect(await inspector.listLocks('/redlock/lock-b')).toEqual(second);
  expect((await inspector.listLocks('/', { contended: true })).locks).toEqual([]);
});
