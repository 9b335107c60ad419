import { createClient, type Client } from '@connectrpc/connect';
import { systemClock } from '@zkl/consensus';
import { CreateMode, Relation, SessionService, ZnodeService } from '@zkl/protocol';
import { type ServerDependencies } from '@zkl/server/testing';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { planCluster, startCluster, startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { connectTo, detailOf, WAIT_FOR_LEADER } from '../clients.ts';
import { openSession } from '../stream-client.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** A server clock whose wall time has an adjustable offset. Its monotonic time is the real one. */
class WallClock {
  offsetMs: number;
  readonly dependencies: ServerDependencies = {
    clock: { ...systemClock, wallMs: () => Date.now() + this.offsetMs },
  };

  constructor(offsetMs: number) {
    this.offsetMs = offsetMs;
  }
}

async function isThere(znodes: Client<typeof ZnodeService>, path: string): Promise<boolean> {
  return (await znodes.exists({ path })).stat !== undefined;
}

describe.concurrent('znodes that are deleted automatically', () => {
  it('a container is deleted soon after its last child is deleted', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { timing: { emptyContainerMs: 0 } });
    const znodes = createClient(ZnodeService, connectTo(cleanup, baseUrl));
    await znodes.create({ path: '/box', mode: CreateMode.CONTAINER });
    await znodes.create({ path: '/box/inner', mode: CreateMode.CONTAINER });
    await znodes.create({ path: '/box/inner/child' });
    await znodes.delete({ path: '/box/inner/child' });
    // This znode outlives both containers, unless they wrongly stay for the default of 10 s.
    await znodes.create({ path: '/witness', mode: CreateMode.TTL, ttlMs: 9_000n });
    // The outer container becomes empty when the inner container is deleted.
    await until('both to go', async () => !(await isThere(znodes, '/box')));
    expect(await isThere(znodes, '/witness')).toBe(true);

    await znodes.create({ path: '/never', mode: CreateMode.CONTAINER });
    await znodes.create({ path: '/used', mode: CreateMode.CONTAINER });
    await znodes.create({ path: '/used/a' });
    await znodes.create({ path: '/used/b' });
    await znodes.delete({ path: '/used/a' });
    await znodes.create({ path: '/x' });
    expect(await isThere(znodes, '/never')).toBe(true);
    expect(await isThere(znodes, '/used')).toBe(true);
  });

  it('a container is deleted after it has been empty for emptyContainerMs, unless it is used again', async () => {
    await using cleanup = new Cleanup();
    const emptyContainerMs = 3_000;
    const cluster = await startCluster(cleanup, 3, { timing: { ...WAIT_FOR_LEADER, emptyContainerMs } });
    const leaderId = await cluster.untilLeader();
    const kept = [...cluster.servers.keys()].find((id) => id !== leaderId)!;
    const znodes = createClient(ZnodeService, connectTo(cleanup, cluster.url(kept)));
    const use = async (path: string): Promise<void> => {
      await znodes.create({ path: `${path}/child` });
      await znodes.delete({ path: `${path}/child` });
    };
    for (const path of ['/busy', '/idle']) await znodes.create({ path, mode: CreateMode.CONTAINER });
    const idleMs = performance.now();
    await use('/idle');
    // The next leader must know since when the container has been empty.
    await cluster.stop([leaderId]);
    await until('the one to go that nobody uses', async () => {
      await use('/busy');
      return !(await isThere(znodes, '/idle'));
    });
    expect(performance.now() - idleMs).toBeGreaterThanOrEqual(emptyContainerMs - 1);
    expect(await isThere(znodes, '/busy')).toBe(true);
    await until('the other one to go', async () => !(await isThere(znodes, '/busy')));
  });

  it('a childless TTL znode is deleted if it is not set within its TTL, even across a leader change', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const leaderId = await cluster.untilLeader();
    const kept = [...cluster.servers.keys()].find((id) => id !== leaderId)!;
    const znodes = createClient(ZnodeService, connectTo(cleanup, cluster.url(kept)));
    await znodes.create({ path: '/short', mode: CreateMode.TTL, ttlMs: 500n });
    // In one transaction, so that the parent cannot expire before it has a child.
    const parent = [{ path: '/parent', mode: CreateMode.TTL, ttlMs: 500n }, { path: '/parent/child' }];
    await znodes.transact({ then: parent.map((value) => ({ kind: { case: 'create', value } })) });
    const numbered = await znodes.create({ path: '/n-', mode: CreateMode.TTL_SEQUENTIAL, ttlMs: 6_000n });
    expect(numbered.stat?.ephemeralOwner).toBe(0n);
    await until('the short one to go', async () => !(await isThere(znodes, '/short')));
    expect(await isThere(znodes, '/parent')).toBe(true);
    expect(await isThere(znodes, numbered.path)).toBe(true);
    await cluster.kill([leaderId]);
    await cluster.leader();
    await until('the other to go under the next leader', async () => !(await isThere(znodes, numbered.path)));
    await znodes.delete({ path: '/parent/child' });
    await until('the parent to go', async () => !(await isThere(znodes, '/parent')));
  });
});

describe.concurrent('the wall clocks of servers', () => {
  const DAY_MS = 86_400_000;

  it.each([
    ['ahead', -30 * DAY_MS, 0],
    ['back', 0, -30 * DAY_MS],
  ])("TTLs count elapsed time when the server's wall clock is set %s", async (_, beforeMs, afterMs) => {
    await using cleanup = new Cleanup();
    const clock = new WallClock(beforeMs);
    const { baseUrl } = await startServer(cleanup, { dependencies: clock.dependencies });
    const znodes = createClient(ZnodeService, connectTo(cleanup, baseUrl));
    await znodes.create({ path: '/week', mode: CreateMode.TTL, ttlMs: BigInt(7 * DAY_MS) });
    await znodes.create({ path: '/soon', mode: CreateMode.TTL, ttlMs: 1_500n });
    clock.offsetMs = afterMs;
    const { stat } = await znodes.create({ path: '/stamped' });
    // Timestamps follow the current wall clock, also when it goes back.
    const expectedMs = Date.now() + afterMs;
    expect(Math.abs(Number(stat!.ctime) - expectedMs)).toBeLessThan(60_000);
    await until('the short one to go', async () => !(await isThere(znodes, '/soon')));
    expect(await isThere(znodes, '/week')).toBe(true);
  });

  it('no TTL expires early when leadership moves to a server whose wall clock is a month ahead', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    for (const id of cluster.ids)
      await cluster.start(id, { dependencies: new WallClock(id * 30 * DAY_MS).dependencies });
    await cluster.untilUp();
    const first = await cluster.untilLeader();
    const kept = cluster.ids.find((id) => id !== first)!;
    const znodes = createClient(ZnodeService, connectTo(cleanup, cluster.url(kept)));
    await znodes.create({ path: '/week', mode: CreateMode.TTL, ttlMs: BigInt(7 * DAY_MS) });
    await znodes.create({ path: '/soon', mode: CreateMode.TTL, ttlMs: 2_000n });
    await cluster.kill([first]);
    await cluster.untilLeader();
    await until('the short one to go', async () => !(await isThere(znodes, '/soon')));
    expect(await isThere(znodes, '/week')).toBe(true);
  });
});

describe('coordination writes and reads as unary calls', () => {
  it('a create with ifAbsent reports whether it created the znode', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup);
    const znodes = createClient(ZnodeService, connectTo(cleanup, baseUrl));
    const first = await znodes.create({ path: '/a', ifAbsent: true });
    const second = await znodes.create({ path: '/a', ifAbsent: true, data: bytes('not stored') });
    expect([first.created, second.created]).toEqual([true, false]);
    expect(second.stat).toEqual(first.stat);
    const bad = [
      { path: '/s-', mode: CreateMode.PERSISTENT_SEQUENTIAL, ifAbsent: true },
      { path: '/t', mode: CreateMode.TTL },
      { path: '/t', ttlMs: 5n },
      { path: '/t', mode: CreateMode.TTL, ttlMs: 1n << 40n },
      { path: '/s-', sequential: true, mode: CreateMode.PERSISTENT },
      { path: '/m', mode: 99 as CreateMode },
    ];
    for (const request of bad) expect((await detailOf(znodes.create(request))).code).toBe('BAD_ARGUMENTS');
  });

  it('a transaction checks its comparisons, applies all steps or none, and each step sees the earlier ones', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const znodes = createClient(ZnodeService, connectTo(cleanup, cluster.url(2)));
    await znodes.create({ path: '/a', data: bytes('1') });
    const done = await znodes.transact({
      comparisons: [
        { path: '/a', relation: Relation.EQUAL, operand: { case: 'version', value: 0 } },
        { path: '/a', operand: { case: 'value', value: { data: bytes('1') } } },
        { path: '/b', operand: { case: 'exists', value: false } },
      ],
      then: [
        { kind: { case: 'create', value: { path: '/b', data: bytes('b') } } },
        { kind: { case: 'create', value: { path: '/b/c' } } },
        { kind: { case: 'set', value: { path: '/b', data: bytes('bb') } } },
        { kind: { case: 'check', value: { path: '/b', expectedVersion: 1 } } },
        { kind: { case: 'get', value: { path: '/b' } } },
        { kind: { case: 'delete', value: { path: '/a' } } },
        { kind: { case: 'exists', value: { path: '/a' } } },
      ],
      otherwise: [{ kind: { case: 'get', value: { path: '/a' } } }],
    });
    expect(done).toMatchObject({ compared: true, committed: true });
    expect(done.results.map(({ kind }) => kind.case)).toEqual([
      'create',
      'create',
      'set',
      'done',
      'get',
      'delete',
      'exists',
    ]);
    const got = done.results[4]!.kind;
    expect(got.case === 'get' && [got.value.data, got.value.stat?.czxid]).toEqual([bytes('bb'), done.header!.zxid]);
    const other = await znodes.transact({
      comparisons: [{ path: '/a', operand: { case: 'exists', value: true } }],
      then: [{ kind: { case: 'set', value: { path: '/a' } } }],
      otherwise: [{ kind: { case: 'get', value: { path: '/b' } } }],
    });
    expect(other).toMatchObject({ compared: false, committed: true });
    const failed = await znodes.transact({
      then: [
        { kind: { case: 'set', value: { path: '/b', data: bytes('lost') } } },
        { kind: { case: 'checkAbsent', value: { path: '/b' } } },
        { kind: { case: 'create', value: { path: '/z' } } },
      ],
    });
    expect(failed.committed).toBe(false);
    expect(failed.results.map(({ kind }) => (kind.case === 'failure' ? kind.value.code : kind.case))).toEqual([
      'done',
      'NODE_EXISTS',
      'RUNTIME_INCONSISTENCY',
    ]);
    expect((await znodes.get({ path: '/b' })).data).toEqual(bytes('bb'));
    const malformed = znodes.transact({ then: [{ kind: { case: 'set', value: { path: 'no' } } }] });
    expect((await detailOf(malformed)).code).toBe('BAD_ARGUMENTS');
    expect(await znodes.transact({})).toMatchObject({ compared: true, committed: true, results: [] });
  });

  it('a transaction creates ephemeral znodes that its session owns', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup);
    const transport = connectTo(cleanup, baseUrl);
    const sessions = createClient(SessionService, transport);
    const znodes = createClient(ZnodeService, transport);
    const then = [{ kind: { case: 'create', value: { path: '/e', mode: CreateMode.EPHEMERAL } } } as const];
    expect((await detailOf(znodes.transact({ then }))).code).toBe('BAD_ARGUMENTS');
    const session = await openSession(sessions, 10_000);
    expect((await znodes.transact({ then, session: session.ref })).committed).toBe(true);
    expect((await znodes.get({ path: '/e' })).stat?.ephemeralOwner).toBe(session.id);
    await sessions.close({ session: session.ref });
    expect((await detailOf(znodes.transact({ then, session: session.ref }))).code).toBe('SESSION_EXPIRED');
  });

  it('unary calls delete, count and limit a subtree, and read several znodes from one consistent state', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup);
    const znodes = createClient(ZnodeService, connectTo(cleanup, baseUrl));
    await znodes.create({ path: '/t' });
    await znodes.setQuota({ path: '/t', quota: { countHard: 4n, bytesSoft: 1n } });
    for (const path of ['/t/a', '/t/a/b', '/t/c']) await znodes.create({ path, data: bytes('xx') });
    expect((await detailOf(znodes.create({ path: '/t/d' }))).code).toBe('QUOTA_EXCEEDED');
    expect(await znodes.getQuota({ path: '/t' })).toMatchObject({
      count: 4n,
      bytes: 6n,
      quota: { countHard: 4n, bytesSoft: 1n },
    });
    expect((await znodes.count({ path: '/t' })).count).toBe(3n);
    const { results } = await znodes.multiRead({
      reads: [
        { kind: { case: 'get', value: { path: '/t/c' } } },
        { kind: { case: 'exists', value: { path: '/none' } } },
        { kind: { case: 'get', value: { path: '/none' } } },
        { kind: { case: 'listChildren', value: { path: '/t' } } },
      ],
    });
    expect(results.map(({ kind }) => (kind.case === 'failure' ? kind.value.code : kind.case))).toEqual([
      'get',
      'exists',
      'NO_NODE',
      'listChildren',
    ]);
    expect((await detailOf(znodes.deleteRecursive({ path: '/t', expectedVersion: 7 }))).code).toBe('BAD_VERSION');
    expect((await znodes.deleteRecursive({ path: '/t' })).deleted).toBe(4);
    expect((await detailOf(znodes.count({ path: '/t' }))).code).toBe('NO_NODE');
    await znodes.setQuota({ path: '/', quota: {} });
    await znodes.setQuota({ path: '/' });
    expect((await znodes.getQuota({ path: '/' })).quota).toBeUndefined();
  });
});
