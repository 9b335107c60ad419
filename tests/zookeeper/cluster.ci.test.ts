// Tests of ZooKeeper clients while servers fail, are partitioned, catch up and leave.
import { connect, type Socket } from 'node:net';
import { createClient, LeaderElection, runOnce, withLock, withPermit } from '@zkl/client-sdk';
import { startTestCluster, type TestClusterOptions } from '@zkl/testing';
import { CONNECTION_LOSS, CREATE_FLAGS, ERROR, EVENT, requests } from '@zkl/zookeeper/testing';
import { afterEach, expect, it, vi } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { planCluster } from '../support/cluster.ts';
import { eventually, until } from '../support/until.ts';
import { openSession, sendWord, startZklCluster, tryConnect } from './harness.ts';

const cleanup = new Cleanup();
afterEach(() => cleanup[Symbol.asyncDispose]());

const EPHEMERAL = { flags: CREATE_FLAGS.ephemeral };
/** With this grace period, a server without a quorum keeps its connections until the test ends. */
const LONG_GRACE = { leaderGraceMs: 60_000 };

/** Starts three servers on the in-memory network, which can be partitioned. */
async function startInMemory(server: TestClusterOptions['server']) {
  const cluster = cleanup.use(await startTestCluster({ zookeeper: true, timeoutMs: 60_000, server }));
  const at = (id: number): string => cluster.zookeeperConnectString.split(',')[id - 1]!;
  // Opening a session on each server shows that all have reached the required feature level.
  for (const { id } of cluster.servers) await openSession(cleanup, at(id));
  const leader = (await cluster.leader()).id;
  const [follower, other] = cluster.servers.map(({ id }) => id).filter((id) => id !== leader) as [number, number];
  return { cluster, at, leader, follower, other };
}

it('ZooKeeper clients of the other servers do not notice the loss of the leader', async () => {
  const { cluster, at, leader, follower } = await startInMemory({ timing: LONG_GRACE });
  expect(await sendWord(cleanup, at(follower), 'srvr')).toContain('Mode: follower');
  const { client } = await openSession(cleanup, at(follower));
  await client.call(requests.create('/held', '', EPHEMERAL));
  const write = () => client.call(requests.setData('/held', 'x'));
  const before = Array.from({ length: 100 }, write);
  await before[0];
  const during = Array.from({ length: 100 }, write);
  await cluster.server(leader).kill();
  const stats = await Promise.all([...before, ...during, write()]);
  expect(stats.map(({ version }) => version)).toEqual(stats.map((_, index) => index + 1));
  expect(client.isClosed).toBe(false);
});

it('a ZooKeeper write is rejected if it reaches the leader after its client has reconnected elsewhere', async () => {
  const timing = { ...LONG_GRACE, electionTimeoutMs: 30_000 };
  const { cluster, at, leader, follower, other } = await startInMemory({ timing });
  const old = await openSession(cleanup, at(follower));
  cluster.isolate(follower);
  const late = old.client.send(requests.create('/late', '', EPHEMERAL));
  const { client } = await openSession(cleanup, at(other), old.connected);
  await client.call(requests.create('/new', '', EPHEMERAL));
  const { counter } = client.lastZxid;
  cluster.heal();
  await until('the late write to be in the log', () => cluster.server(leader).status!.applied.counter > counter);
  expect((await late).error).toBe(CONNECTION_LOSS);
  await client.call(requests.sync());
  expect(await client.call(requests.getEphemerals())).toEqual(['/new']);
});

it('a partitioned server closes a ZooKeeper connection before the session can expire', async () => {
  const { cluster, at, follower, other } = await startInMemory({ timing: LONG_GRACE });
  const watcher = await openSession(cleanup, at(other));
  const { client } = await openSession(cleanup, at(follower), { timeoutMs: 3_000 });
  await client.call(requests.create('/lock', '', EPHEMERAL));
  cluster.isolate(follower);
  await until('the connection to close', async () => (await client.send(requests.exists('/lock'))).error !== ERROR.ok);
  expect(client.isClosed).toBe(true);
  expect((await watcher.client.send(requests.exists('/lock'))).error).toBe(ERROR.ok);
});

it('a server without a quorum neither confirms a ZooKeeper sync nor reports a session as expired', async () => {
  const timing = { electionTimeoutMs: 1_000, leaderGraceMs: 0 };
  const { cluster, at, follower, other } = await startInMemory({ timing });
  const { client } = await openSession(cleanup, at(follower));
  cluster.isolate(follower);
  const synced = client.send(requests.sync());
  const { connected } = await openSession(cleanup, at(other));
  expect((await tryConnect(cleanup, at(follower), connected)).connected).toBeUndefined();
  expect((await synced).error).toBe(CONNECTION_LOSS);
  await until(async () => (await sendWord(cleanup, at(follower), 'srvr')).includes('not currently serving'));
  cluster.heal();
  expect((await openSession(cleanup, at(follower), connected)).connected).toEqual(connected);
});

it('a server that stops or is removed closes its ZooKeeper connections, and their sessions survive', async () => {
  const { cluster, at, leader, follower } = await startInMemory({});
  const first = await openSession(cleanup, at(follower));
  await first.client.call(requests.create('/held', '', EPHEMERAL));
  await cluster.server(follower).stop();
  await eventually('the first connection to close', first.client.closed);
  await cluster.restart(follower);
  const second = await openSession(cleanup, at(follower), first.connected);
  await cluster.server(follower).server.leave();
  await eventually('the second connection to close', second.client.closed);
  expect((await tryConnect(cleanup, at(follower), first.connected)).connected).toBeUndefined();
  const third = await openSession(cleanup, at(leader), first.connected);
  expect(await third.client.call(requests.getEphemerals())).toEqual(['/held']);
});

it('ZooKeeper watchers are made to reconnect when their server skips changes by installing a snapshot', async () => {
  let isCutOff = false;
  const peerSockets = new Set<Socket>();
  const limits = { snapshotEveryBytes: 64 << 10, logSegmentBytes: 64 << 10, logRetainedBytes: 0 };
  const cluster = await startZklCluster(cleanup, 3, { limits, timing: LONG_GRACE });
  // Cutting only the follower's outgoing connections is enough, because peers need both directions.
  const follower = cluster.ids.find((id) => id !== cluster.leaderId)!;
  const address = cluster.members[follower]!;
  const dial = ({ host, port }: { host: string; port: number }): Socket => {
    const socket = connect(port, host);
    peerSockets.add(socket);
    return isCutOff ? socket.destroy(new Error('cut off')) : socket;
  };
  await cluster.serve([follower], { dependencies: { connect: dial, bounds: { peers: { redialMaxMs: 100 } } } });
  const { client, connected } = await openSession(cleanup, address);
  await client.call(requests.create('/watched'));
  const { zxid } = await client.send(requests.getData('/watched', true));
  isCutOff = true;
  for (const socket of peerSockets) socket.destroy();
  const native = cluster.client({ endpoints: cluster.endpoints.filter((one) => one !== address), discover: false });
  await native.set('/watched', 'changed');
  const leader = await cluster.leader();
  await native.create('/filler');
  for (let count = 0; count < 30; count++) await native.set('/filler', new Uint8Array(60_000));
  await until('the log to be purged', () => leader.status().logBytes < 1_000_000);
  expect(client.isClosed).toBe(false);
  isCutOff = false;
  await eventually('the connection to close', client.closed);
  expect(client.events).toEqual([]);
  const again = await openSession(cleanup, address, connected);
  await again.client.call(requests.setWatches(zxid, { data: ['/watched'] }));
  expect(again.client.events).toMatchObject([{ type: EVENT.dataChanged, path: '/watched' }]);
});

it('locks, permits and elections of both protocols work after the data limit has fallen below the data', async () => {
  const cluster = await planCluster(cleanup, 1);
  await cluster.serve([1]);
  await using writer = createClient({ endpoints: cluster.endpoints });
  for (let at = 0; at < 5; at++) await writer.create(`/${at}`, new Uint8Array(1_000_000));
  await cluster.serve([1], { zookeeper: { enabled: true }, limits: { dataBytesMax: 2 << 20 } });

  await using client = createClient({ endpoints: cluster.endpoints });
  await expect(client.create('/more')).rejects.toMatchObject({ code: 'MEMORY_FULL' });
  const work = vi.fn();
  await expect(runOnce(client, 'job', 'slot', work, { keepMs: 1_000 })).rejects.toMatchObject({ code: 'MEMORY_FULL' });
  expect(work).not.toHaveBeenCalled();
  await withLock(client, '/locks/a', () => undefined);
  await withPermit(client, '/permits/a', 2, () => undefined);
  await withPermit(client, '/permits/b', { default: 3 }, () => undefined, { weight: 2 });
  await using session = await client.session();
  await new LeaderElection(session, '/elections/a').lead();

  const zookeeper = await openSession(cleanup, cluster.members[1]!);
  await zookeeper.client.call(requests.create('/0/lock-', undefined, { flags: CREATE_FLAGS.ephemeralSequential }));
  expect((await client.listChildren('/0')).children).toHaveLength(1);
});
