import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { createClient, type Client } from '@connectrpc/connect';
import {
  Consistency,
  CreateMode,
  Outcome,
  SessionService,
  WatchScope,
  WatchService,
  ZnodeService,
  type WatchBatch,
} from '@zkl/protocol';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { type Cluster, startCluster, startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { connectTo, detailOf, serverDeadline, WAIT_FOR_LEADER } from '../clients.ts';
import { keepPinging, openSession, StreamClient, type TestSession } from '../stream-client.ts';

interface Clients {
  readonly sessions: Client<typeof SessionService>;
  readonly znodes: Client<typeof ZnodeService>;
  readonly watches: Client<typeof WatchService>;
  readonly attach: (session: TestSession, attachment: bigint, lastSeenZxid?: bigint) => Promise<StreamClient>;
}

function clientsTo(cleanup: Cleanup, url: string): Clients {
  const transport = connectTo(cleanup, url);
  return {
    sessions: createClient(SessionService, transport),
    znodes: createClient(ZnodeService, transport),
    watches: createClient(WatchService, transport),
    attach: async (session, attachment, lastSeenZxid = 0n) => {
      const stream = await StreamClient.open(transport, { session: session.ref, attachment, lastSeenZxid });
      cleanup.add(() => stream.kill());
      return stream;
    },
  };
}

async function createEphemeral(znodes: Client<typeof ZnodeService>, path: string, session: TestSession): Promise<void> {
  const created = await znodes.create({ path, mode: CreateMode.EPHEMERAL, session: session.ref });
  expect(created.stat?.ephemeralOwner).toBe(session.id);
}

async function isThere(znodes: Client<typeof ZnodeService>, path: string): Promise<boolean> {
  const { stat } = await znodes.exists({ path, read: { consistency: Consistency.LOCAL } });
  return stat !== undefined;
}

/** Watches a subtree and collects the batches that contain events. */
function watchTree(
  cleanup: Cleanup,
  watches: Client<typeof WatchService>,
  path: string,
): { batches: WatchBatch[]; stands: Promise<void> } {
  const abort = new AbortController();
  cleanup.add(() => abort.abort());
  const batches: WatchBatch[] = [];
  let stand = (): void => undefined;
  const stands = new Promise<void>((resolve) => (stand = resolve));
  void (async () => {
    try {
      for await (const { header, batch } of watches.watch(
        { path, scope: WatchScope.SUBTREE },
        { signal: abort.signal },
      )) {
        if (header !== undefined) stand();
        if (batch !== undefined && batch.events.length > 0) batches.push(batch);
      }
    } catch {
      // The stream throws when the test cancels the watch, which is expected.
    }
  })();
  return { batches, stands };
}

async function followers(cluster: Cluster): Promise<number[]> {
  const leader = await cluster.untilLeader();
  return [...cluster.servers.keys()].filter((id) => id !== leader);
}

describe.concurrent('sessions on one server', () => {
  it("a session timeout is clamped to the server's bounds, and defaults to ten seconds", async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, {
      timing: { minSessionTimeoutMs: 1_000, maxSessionTimeoutMs: 60_000 },
    });
    const { sessions } = clientsTo(cleanup, baseUrl);
    expect((await openSession(sessions, 1)).timeoutMs).toBe(1_000);
    expect((await openSession(sessions, 5_000)).timeoutMs).toBe(5_000);
    expect((await openSession(sessions, 4_000_000)).timeoutMs).toBe(60_000);
    expect((await openSession(sessions, 0)).timeoutMs).toBe(10_000);
    expect(await detailOf(sessions.open({ secretHash: new Uint8Array(31) }))).toMatchObject({ code: 'BAD_ARGUMENTS' });
  });

  it('a session owns ephemeral znodes created by unary calls, and closing it deletes them all', async () => {
    await using cleanup = new Cleanup();
    const { server, baseUrl } = await startServer(cleanup);
    const { sessions, znodes } = clientsTo(cleanup, baseUrl);
    const session = await openSession(sessions, 120_000);
    await createEphemeral(znodes, '/one', session);
    const second = await znodes.create({ path: '/two-', mode: CreateMode.EPHEMERAL_SEQUENTIAL, session: session.ref });
    expect(second.path).toMatch(/^\/two-\d{10}$/);
    expect(await detailOf(znodes.create({ path: '/one/child' }))).toMatchObject({ code: 'NO_CHILDREN_FOR_EPHEMERALS' });
    expect(await detailOf(znodes.create({ path: '/x', mode: CreateMode.EPHEMERAL }))).toMatchObject({
      code: 'BAD_ARGUMENTS',
    });
    expect(server.status().sessions).toBe(1);
    expect((await sessions.close({ session: session.ref })).deleted).toBe(2);
    expect(server.status()).toMatchObject({ sessions: 0, znodes: 1 });
    const late = znodes.create({ path: '/three', mode: CreateMode.EPHEMERAL, session: session.ref });
    expect(await detailOf(late)).toMatchObject({ code: 'SESSION_EXPIRED', outcome: Outcome.REJECTED });
    expect(await detailOf(sessions.keepAlive({ session: session.ref }))).toMatchObject({ code: 'SESSION_EXPIRED' });
  });

  it('a retried write returns its original response even if its session has ended since', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup);
    const { sessions, znodes } = clientsTo(cleanup, baseUrl);
    const session = await openSession(sessions, 120_000);
    const writeId = { clientId: 'a-client', requestId: 1n, answeredThrough: 0n };
    const create = { path: '/lock-', mode: CreateMode.EPHEMERAL_SEQUENTIAL, session: session.ref, writeId };
    const first = await znodes.create(create);
    await sessions.close({ session: session.ref });
    const again = await znodes.create(create);
    expect(again.path).toBe(first.path);
    expect(again.header?.zxid).toBe(first.header?.zxid);
    const next = { ...create, writeId: { ...writeId, requestId: 2n } };
    expect(await detailOf(znodes.create(next))).toMatchObject({ code: 'SESSION_EXPIRED' });
  });

  it('calls with a wrong session secret are rejected and do not disturb the session', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup);
    const { sessions, znodes, attach } = clientsTo(cleanup, baseUrl);
    const session = await openSession(sessions, 120_000);
    const owner = await attach(session, 1n);
    cleanup.add(keepPinging(owner, 50));
    await createEphemeral(znodes, '/mine', session);
    const forged: TestSession = { ...session, ref: { ...session.ref, secret: randomBytes(16) } };
    await expect(attach(forged, 99n)).rejects.toThrow('AUTH_FAILED');
    expect(await detailOf(sessions.keepAlive({ session: forged.ref }))).toMatchObject({ code: 'AUTH_FAILED' });
    expect(await detailOf(sessions.close({ session: forged.ref }))).toMatchObject({ code: 'AUTH_FAILED' });
    const create = znodes.create({ path: '/theirs', mode: CreateMode.EPHEMERAL, session: forged.ref });
    expect(await detailOf(create)).toMatchObject({ code: 'AUTH_FAILED' });
    const { pong } = owner;
    await until('a pong', () => owner.pong > pong + 3n);
    expect(owner.closed).toBe(false);
    expect(await isThere(znodes, '/mine')).toBe(true);
  });

  it('unary KeepAlive calls keep a session alive, and it expires soon after the last one', async () => {
    await using cleanup = new Cleanup();
    const { server, baseUrl } = await startServer(cleanup);
    const { sessions, znodes } = clientsTo(cleanup, baseUrl);
    const session = await openSession(sessions, 2_000);
    await createEphemeral(znodes, '/here', session);
    let lastMs = 0;
    // Send heartbeats for twice the session timeout.
    for (let round = 0; round < 16; round += 1) {
      await delay(250);
      lastMs = performance.now();
      expect((await sessions.keepAlive({ session: session.ref })).timeoutMs).toBe(2_000);
    }
    expect(await isThere(znodes, '/here')).toBe(true);
    const witness = await openSession(sessions, 6_000);

    await until('expiry', () => server.status().sessions < 2);
    expect(performance.now() - lastMs).toBeGreaterThanOrEqual(2_000);
    // The witness has a longer timeout and is still alive, so the expiry was not much too late.
    await sessions.keepAlive({ session: witness.ref });
    expect(await isThere(znodes, '/here')).toBe(false);
  });

  it("a session's stream ends with SESSION_EXPIRED when another connection closes the session", async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup);
    const { sessions, attach } = clientsTo(cleanup, baseUrl);
    const session = await openSession(sessions, 120_000);
    const stream = await attach(session, 1n);
    await sessions.close({ session: session.ref });
    await until('the end', () => stream.closed);
    expect(stream.goodbye?.code).toBe('SESSION_EXPIRED');
  });

  it('the number of sessions is limited', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { limits: { sessionsMax: 2 } });
    const { sessions } = clientsTo(cleanup, baseUrl);
    const first = await openSession(sessions, 120_000);
    await openSession(sessions, 120_000);
    await expect(openSession(sessions, 120_000)).rejects.toThrow('TOO_MANY_SESSIONS');
    await sessions.close({ session: first.ref });
    await openSession(sessions, 120_000);
  });
});

describe.concurrent('sessions of a cluster', () => {
  it("an expired session's ephemeral znodes are deleted at one zxid on all servers", async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const clients = [1, 2, 3].map((id) => clientsTo(cleanup, cluster.url(id)));
    const watched = clients.map(({ watches }) => watchTree(cleanup, watches, '/'));
    await Promise.all(watched.map(({ stands }) => stands));
    const { sessions, znodes } = clients[0]!;
    const session = await openSession(sessions, 3_000);
    for (const path of ['/a', '/b', '/c']) await createEphemeral(znodes, path, session);
    const gone = (batches: WatchBatch[]): WatchBatch[] => batches.filter(({ events }) => events[0]!.type === 3);
    await until('expiry everywhere', () => watched.every(({ batches }) => gone(batches).length > 0));
    const zxids = watched.map(({ batches }) => {
      const [batch, ...more] = gone(batches);
      expect(more).toEqual([]);
      expect(batch!.events.map(({ path }) => path).sort()).toEqual(['/a', '/b', '/c']);
      return batch!.zxid;
    });
    expect(new Set(zxids).size).toBe(1);
    for (const server of cluster.servers.values()) expect(server.status().sessions).toBe(0);
  });

  it('a session with very many ephemeral znodes ends in steps, newest znode first, even across a leader change', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { limits: { ephemeralsTogetherMax: 5 }, timing: WAIT_FOR_LEADER });
    const leader = await cluster.leader();
    const [followerId] = await followers(cluster);
    const { sessions, znodes, watches } = clientsTo(cleanup, cluster.url(followerId!));
    const session = await openSession(sessions, 60_000);
    const names = Array.from({ length: 90 }, (_, i) => `/n${i + 10}`);
    for (const path of names) await createEphemeral(znodes, path, session);
    const watched = watchTree(cleanup, watches, '/');
    await watched.stands;
    void leader.expireSession(session.id);
    const deleted = (): string[] =>
      watched.batches.flatMap(({ events }) => events.filter(({ type }) => type === 3).map(({ path }) => path));
    await until('the first steps', () => deleted().length > 0);
    await cluster.kill([leader.status().serverId]);
    await until('all to go', () => deleted().length >= names.length);
    // Each znode is deleted once: newest first, until the last five are deleted together with the
    // session.
    expect(deleted()).toEqual([...names.slice(5).reverse(), ...names.slice(0, 5)]);
    expect(watched.batches.filter(({ events }) => events[0]!.type === 3).at(-1)!.events).toHaveLength(5);
    expect((await cluster.leader()).status().sessions).toBe(0);
  });

  it('after a leader change, a session keeps its ephemeral znodes and gets a full timeout again', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const [followerId] = await followers(cluster);
    const { sessions, znodes } = clientsTo(cleanup, cluster.url(followerId!));
    const timeoutMs = 3_000;
    const session = await openSession(sessions, timeoutMs);
    await createEphemeral(znodes, '/kept', session);
    await sessions.keepAlive({ session: session.ref });
    // Part of the timeout passes under the old leader.
    await delay(timeoutMs * 0.4);

    const killedMs = performance.now();
    await cluster.kill([await cluster.untilLeader()]);
    await cluster.untilLeader();
    const witness = await openSession(sessions, timeoutMs + 2_000);
    await until('expiry', async () => !(await isThere(znodes, '/kept')));

    expect(performance.now() - killedMs).toBeGreaterThanOrEqual(timeoutMs);
    // The witness has a longer timeout and is still alive, so the expiry was not much too late.
    await sessions.keepAlive({ session: witness.ref });
  });

  it('a session never expires while its client sends heartbeats, even if leaders change', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const keptId = (await followers(cluster))[0]!;
    const { sessions, znodes, attach } = clientsTo(cleanup, cluster.url(keptId));
    const session = await openSession(sessions, 1_500);
    const stream = await attach(session, 1n);
    cleanup.add(keepPinging(stream, 300));
    await createEphemeral(znodes, '/alive', session);
    for (let round = 0; round < 3; round += 1) {
      const leaderId = await cluster.untilLeader();
      if (leaderId === keptId) break;
      await cluster.kill([leaderId]);
      await cluster.leader();
      const { pong } = stream;
      await until('pongs under the new leader', () => stream.pong > pong + 2n);
      await cluster.start(leaderId);
      await cluster.untilUp();
    }
    expect(stream.closed).toBe(false);
    const alive = await znodes.exists({ path: '/alive' });
    expect(alive.stat?.ephemeralOwner).toBe(session.id);
  });

  it('a session moves to another server with a new attachment, and its old stream ends with SESSION_MOVED', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const [first, second] = await followers(cluster);
    const here = clientsTo(cleanup, cluster.url(first!));
    const there = clientsTo(cleanup, cluster.url(second!));
    const session = await openSession(here.sessions, 120_000);
    await createEphemeral(here.znodes, '/moves', session);
    const older = await here.attach(session, 1n);
    const newer = await there.attach(session, 2n);
    await until('the older stream to end', () => older.closed);
    expect(older.goodbye?.code).toBe('SESSION_MOVED');
    // An attachment with an older number is refused, and does not disturb the current stream.
    await expect(here.attach(session, 1n)).rejects.toThrow('SESSION_MOVED');
    newer.ping();
    await until('a pong', () => newer.pong === 1n);
    // A newer attachment also replaces the stream on the same server.
    const newest = await there.attach(session, 3n);
    await until('the stream before to end', () => newer.closed);
    expect(newer.goodbye?.code).toBe('SESSION_MOVED');
    expect(newest.closed).toBe(false);
    expect(await isThere(there.znodes, '/moves')).toBe(true);
  });

  it('a follower that has lost its leader confirms no session heartbeat', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: { leaderGraceMs: 60_000 } });
    const keptId = (await followers(cluster))[0]!;
    const { sessions, attach } = clientsTo(cleanup, cluster.url(keptId));
    const session = await openSession(sessions, 120_000);
    const stream = await attach(session, 1n);
    stream.ping();
    await until('a pong', () => stream.pong === 1n);
    await cluster.kill(cluster.ids.filter((id) => id !== keptId));
    stream.ping();
    const unconfirmed = sessions.keepAlive({ session: session.ref }, serverDeadline(1_500));
    expect(['NO_QUORUM', 'NO_LEADER', 'REQUEST_TIMEOUT']).toContain((await detailOf(unconfirmed)).code);
    expect(stream.pong).toBe(1n);
  });

  it('a leader that has lost its quorum confirms no session heartbeat, even before it notices', async () => {
    await using cleanup = new Cleanup();
    // With these timeouts, the leader would take a minute to notice the loss of its quorum.
    const timing = { electionTimeoutMs: 60_000, leaderGraceMs: 60_000 };
    const cluster = await startCluster(cleanup, 3, { timing });
    const leaderId = await cluster.untilLeader();
    const { sessions, attach } = clientsTo(cleanup, cluster.url(leaderId));
    const session = await openSession(sessions, 120_000);
    const stream = await attach(session, 1n);
    stream.ping();
    await until('a pong', () => stream.pong === 1n);
    await cluster.kill(cluster.ids.filter((id) => id !== leaderId));
    stream.ping();
    const unconfirmed = sessions.keepAlive({ session: session.ref }, serverDeadline(1_500));
    expect(['NO_QUORUM', 'NO_LEADER', 'REQUEST_TIMEOUT']).toContain((await detailOf(unconfirmed)).code);
    expect(stream.pong).toBe(1n);
  });

  it("a lagging server attaches a session once it reaches the client's last seen zxid, or fails with NOT_SYNCED", async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const [first, second] = await followers(cluster);
    const here = clientsTo(cleanup, cluster.url(first!));
    const there = clientsTo(cleanup, cluster.url(second!));
    for (let round = 0; round < 20; round += 1) {
      const session = await openSession(here.sessions, 120_000);
      const stream = await there.attach(session, 1n, session.id);
      expect(stream.welcome!.header!.zxid).toBeGreaterThanOrEqual(session.id);
      await createEphemeral(there.znodes, `/round-${round}`, session);
    }
    const session = await openSession(here.sessions, 120_000);
    await expect(there.attach(session, 1n, session.id + 1_000n)).rejects.toThrow('NOT_SYNCED');
  });
});
