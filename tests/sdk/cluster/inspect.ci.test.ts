import type { Client, Session } from '@zkl/client-sdk';
import { findDeadlocks, Inspector, type LockInfo } from '@zkl/client-sdk/inspect';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { ReadWriteLock } from '@zkl/client-sdk/recipes/read-write-lock';
import { Semaphore } from '@zkl/client-sdk/recipes/semaphore';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { hostname } from 'node:os';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { NEVER_MS, PATIENCE_MS, until } from '../../support/until.ts';
import { failure } from '../support.ts';

const server = { timing: { maxSessionTimeoutMs: NEVER_MS } };
const ignore = (): undefined => undefined;

const clientOf = (cluster: TestCluster, options: Parameters<TestCluster['client']>[0] = {}): Client =>
  cluster.client({ timeoutMs: PATIENCE_MS, ...options });
const sessionOf = (cluster: TestCluster, name: string, timeoutMs = NEVER_MS): Promise<Session> =>
  clientOf(cluster, { name }).session({ timeoutMs });
const start = (): Promise<TestCluster> => startTestCluster({ server, timeoutMs: PATIENCE_MS });

/** Formats a lock as `/a: ann(read) bob(read) < cy(write)`: holders, then `<`, then waiters. */
function brief({ path, holders, waiters }: LockInfo): string {
  const names = (entries: LockInfo['holders']) =>
    entries.map(({ session, mode }) => `${session?.client?.name}(${mode})`);
  return [`${path}:`, ...names(holders), '<', ...names(waiters)].join(' ');
}

describe('the inspector on a healthy cluster', () => {
  let cluster: TestCluster;
  let inspector: Inspector;
  let ann: Session, bob: Session, cy: Session;
  beforeAll(async () => {
    cluster = await start();
    const follower = ((await cluster.leader()).id % 3) + 1;
    inspector = new Inspector(clientOf(cluster, { of: [follower], discover: false }));
    [ann, bob, cy] = await Promise.all([
      sessionOf(cluster, 'ann'),
      sessionOf(cluster, 'bob'),
      sessionOf(cluster, 'cy'),
    ]);
  });
  afterAll(() => cluster[Symbol.asyncDispose]());
  const expectLocks = (path: string, expected: string[]) =>
    expect.poll(async () => (await inspector.listLocks(path)).locks.map(brief), { timeout: 20_000 }).toEqual(expected);

  it("a follower's overview lists every member, including the health data that only the leader has", async () => {
    const overview = await until(async () => {
      const found = await inspector.overview();
      return (
        found.members.every(({ status }) => status) &&
        found.failuresTolerated === 1 &&
        found.seconds.length > 0 &&
        found
      );
    });
    expect(overview).toMatchObject({
      leaderId: (await cluster.leader()).id,
      changesSinceMs: undefined,
      removedIds: [],
    });
    expect(overview.serverId).not.toBe(overview.leaderId);
    expect(overview.digests?.equal).toBe(true);
    for (const { status, health, roleChanges, absence } of overview.members) {
      expect([status?.serving, health?.counts, roleChanges.at(-1)?.serving, absence]).toEqual([
        true,
        true,
        true,
        undefined,
      ]);
      expect(status!.dataBytesMax).toBeGreaterThan(status!.dataBytes);
    }
  });

  it('an overview shows a write that was acknowledged after the previous overview', async () => {
    const { id } = await cluster.leader();
    const client = clientOf(cluster, { of: [id], discover: false });
    for (let round = 0; round < 5; round++) {
      const { zxid } = await client.put('/fresh', String(round));
      const { members } = await new Inspector(client).overview();
      expect(members.find(({ serverId }) => serverId === id)!.status!.appliedZxid).toBeGreaterThanOrEqual(zxid);
    }
  });

  it('listLocks shows the holders and waiters of each recipe, and reflects changes', async () => {
    const held = await new Lock(ann, '/r/lock', { data: 'deploy' }).acquire();
    void new Lock(bob, '/r/lock').acquire().catch(ignore);
    await Promise.all([ann, bob].map((session) => new ReadWriteLock(session, '/r/rw').acquireRead()));
    void new ReadWriteLock(cy, '/r/rw').acquireWrite().catch(ignore);
    for (const session of [bob, cy]) await new Semaphore(session, '/r/sem', 2).acquire();
    void new Semaphore(ann, '/r/sem', 2).acquire().catch(ignore);
    await new LeaderElection(cy, '/r/vote').lead();
    const others = [
      expect.stringMatching(/^\/r\/rw: \w+\(read\) \w+\(read\) < cy\(write\)$/) as string,
      '/r/sem: bob(permit) cy(permit) < ann(permit)',
      '/r/vote: cy(exclusive) <',
    ];
    await expectLocks('/r', ['/r/lock: ann(exclusive) < bob(exclusive)', ...others]);
    const [holder] = (await inspector.listLocks('/r/lock')).locks[0]!.holders;
    expect(holder).toMatchObject({ token: held.token, sessionId: ann.id, session: { silent: false, ending: false } });
    expect(Buffer.from(holder!.data!).toString()).toBe('deploy');
    await held.release();
    await expectLocks('/r', ['/r/lock: bob(exclusive) <', ...others]);
  });

  it("findDeadlocks finds a deadlock, with paths relative to the client's chroot", async () => {
    await Promise.all([
      new Lock(ann, '/d/a').acquire(),
      new Lock(bob, '/d/b').acquire(),
      new Lock(cy, '/d/c').acquire(),
    ]);
    void new Lock(ann, '/d/b').acquire().catch(ignore);
    void new Lock(bob, '/d/a').acquire().catch(ignore);
    const rooted = new Inspector(clientOf(cluster, { chroot: '/d' }));
    const locks = await until(async () => {
      const page = await rooted.listLocks('/', { contended: true });
      return page.locks.length === 2 && page.locks;
    });
    expect(findDeadlocks(locks).map((group) => group.map(({ path }) => path))).toEqual([['/a', '/b']]);
    expect((await rooted.listSessions({ sessionIds: [cy.id], ephemeralsMax: 100 })).sessions[0]?.ephemerals).toEqual([
      '/c/lock-0000000000',
    ]);
  });

  it('listSessions returns pages, and names a client by host and pid by default', async () => {
    await using unnamed = await clientOf(cluster).session({ timeoutMs: NEVER_MS });
    await unnamed.create('/unnamed', '', { mode: 'ephemeral' });
    await until(async () => (await inspector.listSessions()).sessions.filter(({ client }) => client).length === 4);
    const first = await inspector.listSessions({ pageSize: 3 });
    const second = await inspector.listSessions({ cursor: first.next });
    expect([first.total, first.sessions.length, second.next]).toEqual([4, 3, undefined]);
    const own = { sessionId: unnamed.id, timeoutMs: NEVER_MS, ephemeralCount: 1, ephemerals: ['/unnamed'] };
    const client = { name: `${hostname()}#${process.pid}`, caller: '', protocol: 'zkl', connected: true };
    expect(second.sessions).toMatchObject([{ ...own, client }]);
    expect((await inspector.listSessions({ sessionIds: [ann.id, ann.id, 7n] })).sessions).toHaveLength(1);
    expect((await inspector.listSessions({ sessionIds: [] })).sessions).toEqual([]);
    // A cursor is not valid on another server, which orders its sessions differently.
    const elsewhere = new Inspector(clientOf(cluster, { of: [(await cluster.leader()).id], discover: false }));
    expect((await failure(elsewhere.listSessions({ cursor: first.next }))).message).toContain('first page');
  });

  it('the inspector rejects invalid arguments', async () => {
    const calls = [
      inspector.listLocks('locks'),
      inspector.listLocks('/', { pageSize: 201 }),
      inspector.listSessions({ cursor: 'x' }),
      inspector.listSessions({ sessionIds: Array.from({ length: 501 }, () => 1n) }),
      inspector.endSession(1 as never),
    ];
    for (const { code } of await Promise.all(calls.map(failure))) expect(code).toBe('BAD_ARGUMENTS');
    expect(() => cluster.client({ name: 'x'.repeat(129) })).toThrow('at most 128 characters');
    expect(() => new Inspector(ann as never)).toThrow('needs a zkl client');
  });

  it('endSession ends a session, and its lock holder is aborted before the next waiter gets the lock', async () => {
    const victim = await sessionOf(cluster, 'victim', 2_000);
    const held = await new Lock(victim, '/end').acquire();
    const next = new Lock(ann, '/end').acquire().then(() => held.signal.aborted);
    expect(await inspector.endSession(victim.id)).toBe(true);
    expect(await next).toBe(true);
    expect(await inspector.endSession(victim.id)).toBe(false);
  });

  it('endSession waits for the session timeout, and reports an unknown outcome if it is aborted', async () => {
    const victim = await sessionOf(cluster, 'victim');
    const abort = new AbortController();
    const error = await failure(
      inspector.endSession(victim.id, { signal: abort.signal, onProgress: () => abort.abort() }),
    );
    expect(error).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
    await until(async () => (await inspector.listSessions({ sessionIds: [victim.id] })).sessions[0]?.ending);
  });
});

it('without a quorum the inspector reports locks and the reason for the outage, but ends no session', async () => {
  await using cluster = await start();
  const { id } = await cluster.leader();
  const session = await clientOf(cluster, { name: 'ann', of: [id], discover: false }).session({ timeoutMs: NEVER_MS });
  await new Lock(session, '/lock').acquire();
  await Promise.all(cluster.servers.filter((one) => one.id !== id).map((one) => one.kill()));
  const inspector = new Inspector(clientOf(cluster, { of: [id], discover: false }));
  const { members } = await until(async () => {
    const overview = await inspector.overview();
    return overview.leaderId === 0 && overview.members.filter(({ connected }) => connected).length === 1 && overview;
  });
  expect(members.filter(({ absence }) => absence === 'unreachable')).toHaveLength(2);
  expect(members[id - 1]!.roleChanges.at(-1)).toMatchObject({
    serving: false,
    reason: expect.stringMatching(/\w/) as string,
  });
  expect((await inspector.listLocks()).locks.map(brief)).toEqual(['/lock: ann(exclusive) <']);
  // Without a quorum, endSession fails even for a session that does not exist.
  await failure(inspector.endSession(7n, { timeoutMs: 200 }));
});

it('endSessions repeats its requests to a new leader, and the overview lists a removed member', async () => {
  await using cluster = await start();
  const client = clientOf(cluster);
  await until(async () => (await client.cluster.level()).level >= 3);
  const victims = await Promise.all(['a', 'b'].map((name) => sessionOf(cluster, name, 3_000)));
  const inspector = new Inspector(client);
  let transfer: Promise<number> | undefined;
  // Leadership moves before the session's next heartbeat, so the new leader would keep the
  // session alive unless the request is repeated.
  await inspector.endSessions(
    victims.map(({ id }) => id),
    { onProgress: () => void (transfer ??= client.cluster.transferLeadership()) },
  );
  const removed = ((await transfer!) % 3) + 1;
  await until(() => victims.every(({ state }) => state === 'expired'));
  await client.cluster.removeMembers([removed]);
  await expect.poll(async () => (await inspector.overview()).removedIds, { timeout: 20_000 }).toEqual([removed]);
});

it('a watch with reportGaps reports a gap instead of a snapshot, and the overview shows since when changes are kept', async () => {
  await using cluster = await startTestCluster({ servers: 1, server: { limits: { historyChangesMax: 100 } } });
  const client = clientOf(cluster);
  const { zxid: from } = await client.create('/a');
  const beforeMs = Date.now();
  await Promise.all(Array.from({ length: 300 }, () => client.set('/a', 'x')));
  expect((await new Inspector(client).overview()).changesSinceMs).toBeGreaterThanOrEqual(beforeMs);
  const [gaps, snapshots] = [true, false].map((reportGaps) =>
    client.watch('/', { scope: 'subtree', from, reportGaps })[Symbol.asyncIterator](),
  );
  expect((await gaps!.next()).value).toMatchObject({ type: 'reset', reason: 'historyGone', nodes: [] });
  expect((await snapshots!.next()).value).toMatchObject({ type: 'reset', nodes: [{ path: '/' }, { path: '/a' }] });
  await client.create('/b');
  expect((await gaps!.next()).value).toMatchObject({ type: 'created', path: '/b' });
});
