// A running follower discards its znodes before it loads a snapshot from the leader. These tests
// hold that load open, and try what could read the tree meanwhile.
import { randomUUID } from 'node:crypto';
import { createClient } from '@connectrpc/connect';
import { compareZxid } from '@zkl/consensus';
import * as p from '@zkl/protocol';
import type { ServerDependencies } from '@zkl/server/testing';
import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { planCluster, startServer } from '../../support/cluster.ts';
import { PeerLinks } from '../../support/peer-links.ts';
import { until } from '../../support/until.ts';
import { openSession as openZooKeeperSession, sendWord } from '../../zookeeper/harness.ts';
import { connectTo, detailOf, serverDeadline, WAIT_FOR_LEADER } from '../clients.ts';
import { keepPinging, openSession, StreamClient } from '../stream-client.ts';

const LOCAL_READ = { path: '/config', read: { consistency: p.Consistency.LOCAL } };
const LARGE_VALUE = new Uint8Array(200_000);

/** Pauses a load after its last chunk. */
class HeldLoad {
  /** Set once a load has paused. With an error, the load fails. */
  end: ((error?: Error) => void) | undefined;

  readonly aroundState: ServerDependencies['aroundState'] = (machine) => ({
    apply: (block, resultsWanted) => machine.apply(block, resultsWanted),
    snapshot: () => machine.snapshot(),
    restore: (chunks) => machine.restore(this.#hold(chunks)),
  });

  async *#hold(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    yield* chunks;
    if (this.end !== undefined) return;
    const error = await new Promise<Error | undefined>((resolve) => (this.end = resolve));
    if (error !== undefined) throw error;
  }
}

async function start(cleanup: Cleanup, bounds: ServerDependencies['bounds'] = { keptStateBytesMax: 0 }) {
  const limits = { snapshotEveryBytes: 1 << 20, logRetainedBytes: 0, dataBytesMax: 4 << 20 };
  const cluster = await planCluster(cleanup, 3, { limits, timing: WAIT_FOR_LEADER, zookeeper: { enabled: true } });
  const links = new PeerLinks(cluster);
  const load = new HeldLoad();
  cleanup.add(() => load.end?.());
  await links.start(cluster.ids, { dependencies: { bounds, aroundState: load.aroundState } });
  await cluster.untilUp();
  const leader = await cluster.untilLeader();
  const [id, other] = cluster.ids.filter((each) => each !== leader) as [number, number];
  const clientOf = (server: number) => cluster.client({ endpoints: [cluster.members[server]!], discover: false });
  const writer = clientOf(leader);
  await writer.create('/config', 'old');
  await writer.create('/large', LARGE_VALUE);
  await cluster.untilConverged();

  /** Resolves with the follower's status from before the load. */
  const beginLoad = async () => {
    await cluster.untilConverged();
    links.cut([id], [leader, other]);
    await writer.set('/config', 'new');
    const before = cluster.server(id).status();
    // The leader must have dropped the missed writes from both its memory and its log.
    for (let write = 0; write < 8; write++) await writer.set('/large', LARGE_VALUE);
    for (let snapshots = 0; snapshots < 2; snapshots++) {
      const { applied } = cluster.server(leader).status();
      await until('a snapshot', async () => {
        await writer.set('/large', LARGE_VALUE);
        return compareZxid(cluster.server(leader).status().snapshotZxid ?? applied, applied) > 0;
      });
    }
    links.heal();
    await until('the load', () => load.end !== undefined);
    return before;
  };
  const transport = connectTo(cleanup, cluster.url(id));
  const znodes = createClient(p.ZnodeService, transport);
  return { cluster, links, load, beginLoad, id, other, leader, writer, clientOf, transport, znodes };
}

test('reads and watches wait for the load, while heartbeats, status and metrics continue', async () => {
  await using cleanup = new Cleanup();
  const { cluster, load, beginLoad, id, clientOf, transport, znodes } = await start(cleanup);
  const client = clientOf(id);
  const mirror = await clientOf(id).mirror('/config');
  const idle = await StreamClient.open(transport);
  const session = await openSession(createClient(p.SessionService, transport), 60_000);
  const stream = await StreamClient.open(transport, { session: session.ref, attachment: 1n });
  const zookeeper = await openZooKeeperSession(cleanup, cluster.members[id]!);
  const backups = createClient(p.BackupService, transport);
  const { transfer } = await backups.backup({});
  const { applied, digest, znodes: count, sessions } = await beginLoad();

  const unaryRead = znodes.get(LOCAL_READ);
  const clientRead = client.get('/config', { consistency: 'local' });
  const watch = createClient(p.WatchService, transport).watch({
    path: '/config',
    scope: p.WatchScope.NODE,
    withSnapshot: true,
    withData: true,
  });
  const watched = (async () => {
    for await (const { batch } of watch) if (batch?.snapshot) return batch.snapshot;
    throw new Error('the watch ended without a snapshot');
  })();
  for (const each of [idle, stream])
    each.operate({ kind: 'read', query: { kind: 'get', path: '/config' }, linearizable: false });
  expect(await detailOf(znodes.get(LOCAL_READ, serverDeadline(200)))).toMatchObject({
    code: 'NOT_SYNCED',
    retryable: true,
  });
  expect(await until(() => idle.goodbye)).toMatchObject({ code: 'NOT_SYNCED' });
  await expect(StreamClient.open(transport)).rejects.toThrow('NOT_SYNCED');
  const ping = stream.ping();
  await until('a heartbeat', () => stream.pong === ping);
  expect(stream.replies).toEqual([]);

  await until('the end of the ZooKeeper connection', () => zookeeper.socket.destroyed);
  expect(await sendWord(cleanup, cluster.members[id]!, 'mntr')).toContain(`zk_znode_count\t${count}`);
  expect(cluster.server(id).status()).toMatchObject({ serving: false, applied, digest, znodes: count, sessions });
  const metrics = await (await fetch(`${cluster.url(id)}/metrics`)).text();
  expect(metrics).toMatch(new RegExp(`^zkl_znodes\\S* ${count}$`, 'm'));
  // A busy server responds with empty pages until it has opened its snapshot.
  await expect.poll(() => backups.backup({ transfer }).catch(String)).toContain('being replaced by a snapshot');

  load.end!();
  expect(Buffer.from((await unaryRead).data!).toString()).toBe('new');
  expect((await clientRead).text()).toBe('new');
  expect(await stream.nextReplies(1)).toMatchObject([{ stat: { version: 1 } }]);
  expect(await watched).toMatchObject({ nodes: [{ stat: { version: 1 } }] });
  await until('the mirror', () => mirror.get('/config')?.text() === 'new');
  await openZooKeeperSession(cleanup, cluster.members[id]!, zookeeper.connected);
  await cluster.untilConverged();
});

test('a call that waits for a lock gets it after the load', async () => {
  await using cleanup = new Cleanup();
  const { cluster, load, beginLoad, id, leader, transport } = await start(cleanup);
  const request = () => ({ path: '/lock', id: randomUUID(), ttlMs: 60_000, waitMs: 60_000 });
  const atLeader = createClient(p.LockService, connectTo(cleanup, cluster.url(leader)));
  const { lease } = await atLeader.acquire(request());
  const waiting = createClient(p.LockService, transport).acquire(request());
  await until('the waiter', () => cluster.server(id).status().watches === 1);
  await beginLoad();
  await atLeader.release({ lease });
  load.end!();
  expect(await waiting).toMatchObject({ acquired: true });
});

test('a server that is elected during its load delays writes, and expires no live session', async () => {
  await using cleanup = new Cleanup();
  const { cluster, links, load, beginLoad, id, other, leader, writer, clientOf, znodes } = await start(cleanup);
  const sessionsAt = (server: number) => createClient(p.SessionService, connectTo(cleanup, cluster.url(server)));
  const session = await openSession(sessionsAt(leader), 2_000);
  cleanup.add(
    keepPinging(
      await StreamClient.open(connectTo(cleanup, cluster.url(other)), { session: session.ref, attachment: 1n }),
      100,
    ),
  );
  await beginLoad();
  // The longer log wins the election.
  await until('the follower to be synchronized', () =>
    cluster
      .server(leader)
      .status()
      .peers.every(({ synced }) => synced),
  );
  links.cut([other], [leader]);
  await writer.create('/last');
  await cluster.kill([leader]);
  await until('the election', () => cluster.server(id).status().role === 'leading');

  // The leader looks up the znodes of a write that is large compared with the free space.
  const write = clientOf(other).put('/large', LARGE_VALUE);
  // A stream sends only four unconfirmed heartbeats, so the leader soon receives no more.
  const outlasting = znodes.get(LOCAL_READ, serverDeadline(2.5 * session.timeoutMs));
  expect(await detailOf(outlasting)).toMatchObject({ code: 'NOT_SYNCED' });
  load.end!();
  await write;
  await cluster.untilConverged();
  expect(cluster.server(id).status().sessions).toBe(1);
});

test('a load that fails stops the server without an answer to a waiting read, and a restart recovers', async () => {
  await using cleanup = new Cleanup();
  const { cluster, links, load, beginLoad, id, znodes, clientOf } = await start(cleanup);
  await beginLoad();
  const read = znodes.get(LOCAL_READ).then(() => 'an answer', String);
  await detailOf(znodes.get(LOCAL_READ, serverDeadline(100)));
  load.end!(new Error('the disk has failed'));
  expect((await cluster.server(id).failed).message).toContain('the disk has failed');
  expect(await read).toMatch(/unavailable|aborted|canceled/);
  await links.start([id]);
  await cluster.untilConverged();
  expect((await clientOf(id).get('/config', { consistency: 'local' })).text()).toBe('new');
});

test('a small state serves local reads during the load', async () => {
  await using cleanup = new Cleanup();
  const { beginLoad, znodes } = await start(cleanup, {});
  await beginLoad();
  expect(Buffer.from((await znodes.get(LOCAL_READ)).data!).toString()).toBe('old');
});

test('a call that finds the znodes discarded at a later step can be retried', async () => {
  await using cleanup = new Cleanup();
  let discard = (): void => undefined;
  const aroundState: ServerDependencies['aroundState'] = (machine, state) => {
    discard = () => state.discardZnodes();
    return machine;
  };
  const { baseUrl } = await startServer(cleanup, { dependencies: { aroundState } });
  // The server knows of no load, so the call's first step passes, as it does just before one.
  discard();
  const call = createClient(p.InspectService, connectTo(cleanup, baseUrl)).describeZnode({ path: '/config' });
  expect(await detailOf(call)).toMatchObject({ code: 'NOT_SYNCED', retryable: true });
});
