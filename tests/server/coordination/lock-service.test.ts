import { randomUUID } from 'node:crypto';
import { Code, createClient } from '@connectrpc/connect';
import { acquireLease, releaseLease, renewLease, withLock, type Client } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { sample } from '@zkl/dev-tools/sample';
import { LockService } from '@zkl/protocol';
import { afterAll, assert, beforeAll, describe, expect, it } from 'vitest';
import { formatLease, parseLease } from '../../../packages/server/src/coordination/lock-service/lease.ts';
import { APP_GRANT, codeOf, POLICY, startGuarded, transportOf, WAYS, type Way } from '../../auth/support.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster, type Cluster } from '../../support/cluster.ts';
import { NEVER_MS, PATIENCE_MS, until } from '../../support/until.ts';

const cleanup = new Cleanup();
let cluster: Cluster;
let client: Client;
beforeAll(async () => {
  cluster = await startCluster(cleanup, 3);
  client = cluster.client({ timeoutMs: PATIENCE_MS });
});
afterAll(() => cleanup[Symbol.asyncDispose]());

const on = (id: number, way: Way = 'gRPC') =>
  createClient(LockService, transportOf(cleanup, cluster.server(id).address.port, way));
const terms = (path: string, waitMs = 0) => ({ path, waitMs, id: randomUUID(), ttlMs: 100_000 });
const queued = async (path: string) => (await client.exists(path))?.numChildren;
const untilQueued = (path: string, count: number) => until(async () => (await queued(path)) === count);

describe('LockService', () => {
  it.each(WAYS.slice(0, sample(1, Infinity)))('each call can be repeated on any server, over %s', async (way) => {
    const request = terms(`/missing/${way}/lock`);
    const { lease, token, validMs } = await on(1, way).acquire(request);
    expect(validMs).toBeGreaterThanOrEqual(95_000);
    expect(await on(2, way).acquire(request)).toMatchObject({ acquired: true, lease, token });
    expect(await on(3, way).renew({ lease })).toMatchObject({ token, validMs: 95_000 });
    for (const id of cluster.ids) await on(id, way).release({ lease });
    expect(await codeOf(on(1, way).renew({ lease }))).toBe('SESSION_EXPIRED');
    expect(await client.exists(request.path)).toMatchObject({ numChildren: 0, cversion: 2 });
  });

  it('simultaneous duplicates create one entry and leave one session', async () => {
    const sessions = async () => (await new Inspector(client).listSessions()).sessions.length;
    const before = await sessions();
    const request = terms('/twins');
    const replies = await Promise.all([1, 2, 3, 1, 2, 3].map((id) => on(id).acquire(request)));
    for (const reply of replies) expect(reply).toMatchObject({ acquired: true, lease: replies[0]!.lease });
    expect(await client.exists('/twins')).toMatchObject({ cversion: 1 });
    await until(async () => (await sessions()) === before + 1);
  });

  it('a request with the same id and other data is refused, also if both arrive at once', async () => {
    const request = terms('/job', NEVER_MS);
    const ask = (id: number) => on(id).acquire({ ...request, data: Buffer.from(`worker ${id}`) });
    const results = await Promise.allSettled(cluster.ids.map(ask));
    const granted = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
    expect(granted).toMatchObject([{ acquired: true }]);
    await expect(on(1).acquire(request)).rejects.toThrow('An id identifies one acquisition');
    expect(await queued('/job')).toBe(1);
    await on(1).release({ lease: granted[0]!.lease });
    expect(await on(2).acquire(request)).toMatchObject({ acquired: true });
  });

  it('a request with the id of another caller is refused', { tags: 'slow' }, async () => {
    await using own = new Cleanup();
    const guarded = await startGuarded(own);
    const request = terms('/top/app/job');
    const ask = (caller: 'app' | 'ops') => createClient(LockService, guarded.as(caller)).acquire(request);
    const { lease } = await ask('app');
    expect(await codeOf(ask('ops'))).toBe('BAD_ARGUMENTS');
    expect(await ask('app')).toMatchObject({ acquired: true, lease });
  });

  it('holders renew and release beyond the limit on requests, with one call each', { tags: 'slow' }, async () => {
    await using own = new Cleanup();
    const small = await startCluster(own, 1, { limits: { requestsInFlightMax: 1 } });
    const locks = createClient(LockService, transportOf(own, small.server(1).address.port, 'gRPC'));
    const leases: { lease: string }[] = [];
    for (let n = 0; n < 20; n++) leases.push({ lease: (await locks.acquire(terms(`/${n}`))).lease });
    await Promise.all(leases.map((lease) => locks.renew(lease)));
    expect(await Promise.all(leases.map(() => codeOf(locks.renew(leases[0]!))))).toContain('THROTTLED');
    await Promise.all(leases.map((lease) => locks.release(lease)));
  });

  it('a caller that is refused learns the holder and leaves no entry', { tags: 'slow' }, async () => {
    const { token } = await on(1).acquire({ ...terms('/taken'), data: Buffer.from('host-a') });
    for (const [waitMs, timeoutMs, cversion] of [
      [0, NEVER_MS, 1],
      [20, NEVER_MS, 3],
      [NEVER_MS, 2_500, 5],
    ] as const) {
      const reply = await on(2).acquire(terms('/taken', waitMs), { timeoutMs });
      expect(reply).toMatchObject({ acquired: false, token: 0n, lease: '', validMs: 0, holder: { token } });
      expect(Buffer.from(reply.holder!.data).toString()).toBe('host-a');
      expect(await client.exists('/taken')).toMatchObject({ cversion, numChildren: 1 });
    }
    expect((await new Inspector(client).listLocks('/taken')).locks).toMatchObject([{ holders: [{ token }] }]);
  });

  it('a waiter keeps its place when its server stops, and withLock waits behind it', { tags: 'slow' }, async () => {
    const first = await on(1).acquire(terms('/order'));
    const request = terms('/order', NEVER_MS);
    const broken = on(2)
      .acquire(request)
      .catch((error: unknown) => error);
    await untilQueued('/order', 2);
    const third = withLock(client, '/order', ({ token }) => token);
    await untilQueued('/order', 3);
    await cluster.start(2);
    expect(await broken).toMatchObject({ code: Code.Unavailable });
    await cluster.untilUp();
    const repeated = on(3).acquire(request);
    await on(2).release({ lease: first.lease });
    const second = await repeated;
    expect(await queued('/order')).toBe(2);
    await on(1).release({ lease: second.lease });
    expect(second.token).toBeGreaterThan(first.token);
    expect(await third).toBeGreaterThan(second.token);
  });

  it('a waiter outlasts its TTL while its call is open, and no longer', { tags: 'slow' }, async () => {
    const holder = await on(1).acquire(terms('/ttl'));
    const sentAtMs = performance.now();
    const waiting = on(2).acquire({ ...terms('/ttl', NEVER_MS), ttlMs: 2_000 });
    await untilQueued('/ttl', 2);
    const abort = new AbortController();
    void codeOf(on(3).acquire({ ...terms('/ttl', NEVER_MS), ttlMs: 2_500 }, abort));
    await untilQueued('/ttl', 3);
    abort.abort();
    await untilQueued('/ttl', 2);
    await on(1).release({ lease: holder.lease });
    const { validMs } = await waiting;
    expect(validMs).toBeGreaterThan(3_000);
    await untilQueued('/ttl', 0);
    expect(performance.now()).toBeGreaterThan(sentAtMs + validMs);
  });

  it('a lease that is waiting, removed or forged neither renews nor releases the holder', async () => {
    const locks = on(1);
    const stale = await locks.acquire(terms('/stale'));
    await client.deleteRecursive('/stale');
    const holder = await locks.acquire(terms('/stale'));
    const waiter = await locks.acquire({ ...terms('/stale'), keepPlace: true });
    const lease = formatLease({ ...parseLease(holder.lease)!, secret: parseLease(waiter.lease)!.secret });
    for (const call of [locks.renew, locks.release]) expect(await codeOf(call({ lease }))).toBe('AUTH_FAILED');
    for (const other of [stale, waiter]) {
      expect(await codeOf(locks.renew({ lease: other.lease }))).toBe('SESSION_EXPIRED');
      await locks.release({ lease: other.lease });
    }
    expect(await locks.renew({ lease: holder.lease })).toMatchObject({ token: holder.token });
    expect(await queued('/stale')).toBe(1);
  });

  it('only contenders block, under any name and on any page of the listing', { tags: 'slow' }, async () => {
    await client.create('/mixed');
    await Promise.all(
      Array.from({ length: 300 }, () => client.create('/mixed/lock-', '', { mode: 'persistentSequential' })),
    );
    await using session = await client.session({ timeoutMs: PATIENCE_MS });
    await session.create('/mixed/worker-1735000000000', '', { mode: 'ephemeral' });
    const reader = await session.create('/mixed/read-', '', { mode: 'ephemeralSequential' });
    expect(await on(1).acquire(terms('/mixed', 1))).toMatchObject({ holder: { token: reader.stat.czxid } });
    await session.delete(reader.path);
    expect(await on(1).acquire(terms('/mixed'))).toMatchObject({ acquired: true });
  });

  it.each([
    [{ ttlMs: 0 }, 'grants 500 to 120000'],
    [{ ttlMs: 120_001 }, 'grants 500 to 120000'],
    [{ id: 'worker-1' }, 'random UUID'],
    [{ id: 'x'.repeat(22), data: Buffer.from('x'.repeat(30)) }, 'must not appear'],
    [{ path: '/' }, 'root'],
    [{ path: '/bad/' }, 'path ends with /'],
    [{ path: '/bad'.repeat(70) }, 'Create its parent'],
    [{ data: new Uint8Array(4_097) }, 'limit is 4096'],
  ])('refuses bad request %#', async (change, message) => {
    await expect(on(1).acquire({ ...terms('/bad'), ...change })).rejects.toThrow(message);
    expect(await client.exists('/bad')).toBeUndefined();
  });

  it('a write that a lost majority leaves unconfirmed has the status UNAVAILABLE', { tags: 'slow' }, async () => {
    await using own = new Cleanup();
    const small = await startCluster(own, 2);
    const leader = await small.leader();
    const locks = createClient(LockService, transportOf(own, leader.address.port, 'gRPC'));
    const held = await locks.acquire(terms('/a'));
    await small.kill([3 - leader.status().serverId]);
    const calls = [
      locks.acquire(terms('/b')),
      locks.renew({ lease: held.lease }),
      locks.release({ lease: held.lease }),
    ];
    await Promise.all(calls.map((call) => expect(call).rejects.toMatchObject({ code: Code.Unavailable })));
  });

  it('is audited without secrets, and a caller that loses its grant can only release', { tags: 'slow' }, async () => {
    await using own = new Cleanup();
    const guarded = await startGuarded(own, { audit: { level: 'changes' } });
    const locks = createClient(LockService, guarded.as('app'));
    const request = terms('/top/app/lock');
    const held = await locks.acquire(request);
    expect(await codeOf(createClient(LockService, guarded.as('other')).renew({ lease: held.lease }))).toBe('NO_AUTH');
    const waiting = codeOf(locks.acquire(terms(request.path, NEVER_MS)));
    await until(async () => (await guarded.ops.exists(request)).stat?.numChildren === 2);
    await guarded.setPolicy(POLICY.replace(APP_GRANT, ''));
    expect([await waiting, await codeOf(locks.renew({ lease: held.lease }))]).toEqual(['NO_AUTH', 'NO_AUTH']);
    await locks.release({ lease: held.lease });
    const audit = JSON.stringify(guarded.events('audit').filter(({ caller }) => caller === 'app'));
    for (const text of [/\/top\/app\/lock\/_c_[\da-f-]{37}lock-/, 'Close']) expect(audit).toMatch(text);
    for (const secret of [request.id, held.lease]) expect(JSON.stringify(guarded.log)).not.toContain(secret);
  });
});

describe("the SDK's lease", () => {
  const ttlMs = 100_000;

  it('outlives its client, and another client renews and releases it', async () => {
    await client.create('/tenant');
    const first = cluster.client({ chroot: '/tenant' });
    const held = await acquireLease(first, '/lease', { ttlMs, data: 'upload 7' });
    assert(held.acquired);
    await first.close();
    const { lease, token } = held;
    expect(await acquireLease(client, '/tenant/lease', { ttlMs, waitMs: 20 })).toEqual({
      acquired: false,
      holder: { token, data: 'upload 7' },
    });
    expect(await queued('/tenant/lease')).toBe(1);
    expect((await renewLease(client, lease)).validUntilMs).toBeGreaterThan(held.validUntilMs);
    const next = acquireLease(client, '/tenant/lease', { ttlMs, waitMs: Infinity });
    await untilQueued('/tenant/lease', 2);
    await releaseLease(client, lease);
    expect(await next).toMatchObject({ acquired: true });
    await expect(renewLease(client, lease)).rejects.toMatchObject({ code: 'LOCK_LOST' });
    await expect(renewLease(client, 'nonsense')).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
  });

  it('is renewed while waiters fill its connection', { tags: 'slow' }, async () => {
    await using own = new Cleanup();
    const small = await startCluster(own, 1, { limits: { http2StreamsMax: 3 } });
    const [shared, observer] = [small.client({ attemptTimeoutMs: NEVER_MS }), small.client()];
    const held = await acquireLease(shared, '/full', { ttlMs });
    assert(held.acquired);
    const waiters = [1, 2, 3].map(async () => {
      const next = await acquireLease(shared, '/full', { ttlMs, waitMs: Infinity });
      assert(next.acquired);
      await releaseLease(shared, next.lease);
    });
    await until(async () => (await observer.exists('/full'))?.numChildren === 4);
    await observer.put('/tick', '');
    expect(await renewLease(shared, held.lease)).toMatchObject({ token: held.token });
    await releaseLease(shared, held.lease);
    await Promise.all(waiters);
  });

  it('refuses a TTL that the servers do not grant, instead of shortening it', async () => {
    await expect(acquireLease(client, '/long', { ttlMs: 600_000 })).rejects.toThrow('timing.maxSessionTimeoutMs');
  });

  it('is never valid for longer than its TTL after a wait', { tags: 'slow' }, async () => {
    const holder = await acquireLease(client, '/waited', { ttlMs: 1_500 });
    assert(holder.acquired);
    const next = await acquireLease(client, '/waited', { ttlMs: 500, waitMs: Infinity });
    assert(next.acquired);
    expect(next.validUntilMs - performance.now()).toBeLessThanOrEqual(500);
  });

  it('leaves the queue when its wait is aborted', async () => {
    await acquireLease(client, '/abort', { ttlMs });
    const abort = new AbortController();
    const waiting = acquireLease(client, '/abort', { ttlMs, waitMs: Infinity, signal: abort.signal });
    await untilQueued('/abort', 2);
    abort.abort(new Error('enough'));
    await expect(waiting).rejects.toThrow('enough');
    await untilQueued('/abort', 1);
  });
});
