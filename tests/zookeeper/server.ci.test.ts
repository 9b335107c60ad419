// Tests of the ZooKeeper protocol on a single server: the option, the port, limits and metrics.
import { ERROR, requests } from '@zkl/zookeeper/testing';
import { afterEach, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { planCluster, startServer } from '../support/cluster.ts';
import { ServerLog } from '../support/server-log.ts';
import { until } from '../support/until.ts';
import { createClient } from '@zkl/client-sdk';
import { openSession, sendWord, startZklServer, tryConnect } from './harness.ts';

const cleanup = new Cleanup();
afterEach(() => cleanup[Symbol.asyncDispose]());

const metricsOf = async (baseUrl: string): Promise<string> => (await fetch(`${baseUrl}/metrics`)).text();

it('a server closes ZooKeeper connections while zookeeper.enabled is off, and logs the fix once', async () => {
  const log = new ServerLog();
  const { server, baseUrl } = await startServer(cleanup, { logger: log });
  const address = `127.0.0.1:${server.address.port}`;
  expect((await tryConnect(cleanup, address)).connected).toBeUndefined();
  expect(await sendWord(cleanup, address, 'ruok')).toBe('');
  expect(log.messages('zookeeper_unavailable')).toEqual([expect.stringContaining('set zookeeper.enabled')]);
  expect(await metricsOf(baseUrl)).not.toContain('zkl_zookeeper');
});

it('no ZooKeeper session opens below the required feature level, and the server that blocks it is logged', async () => {
  const cluster = await planCluster(cleanup, 2, { zookeeper: { enabled: true } });
  await cluster.start(1);
  await cluster.start(2, { dependencies: { levelMax: 3 } });
  await cluster.untilUp();
  const attempts = await Promise.all([1, 2].map(() => tryConnect(cleanup, cluster.members[1]!)));
  expect(attempts.map(({ connected }) => connected)).toEqual([undefined, undefined]);
  expect(cluster.log.messages('zookeeper_unavailable')).toEqual([
    expect.stringMatching(/feature level 4: server 2 must be upgraded/),
  ]);
});

it("ZooKeeper clients share the znodes with zkl's own clients, and appear in the metrics", async () => {
  const { address, baseUrl } = await startZklServer(cleanup);
  const native = cleanup.use(createClient({ endpoints: [address] }));
  const { client } = await openSession(cleanup, address);
  await client.call(requests.create('/a', 'one'));
  await client.call(requests.create('/held', '', { flags: 1 }));
  await client.call(requests.getData('/a', true));
  const metrics = await metricsOf(baseUrl);
  expect(metrics).toMatch(/^zkl_zookeeper_requests_total\{operation="create".*\} 2$/m);
  expect(metrics).toMatch(/^zkl_zookeeper_connections\{.*\} 1$/m);
  expect(metrics).toMatch(/^zkl_zookeeper_watches\{.*\} 1$/m);
  const figures = await sendWord(cleanup, address, 'mntr');
  expect(figures).toContain('zk_server_state\tstandalone\n');
  expect(figures).toContain('zk_ephemerals_count\t1\n');
  await native.set('/a', 'two');
  await until('the event', () => client.events.length > 0);
  expect(String((await client.call(requests.getData('/a'))).data)).toBe('two');
});

it('partial ZooKeeper frames count against the memory for requests, and one is dropped', async () => {
  const { address, log } = await startZklServer(cleanup, { limits: { requestBytesInFlightMax: 8 << 20 } });
  const partial = Buffer.alloc(1_000_000);
  partial.writeInt32BE(1_000_000);
  const senders = [];
  for (let count = 0; count < 9; count++) senders.push(await openSession(cleanup, address));
  for (const { socket } of senders) socket.write(partial);
  await Promise.race(senders.map(({ client }) => client.closed));
  expect(log.events('zookeeper_connection_dropped')).toMatchObject([
    { reason: expect.stringContaining('no memory') as string },
  ]);
  const { client } = await openSession(cleanup, address);
  expect((await client.send(requests.create('/small'))).error).toBe(ERROR.ok);
});

it("a ZooKeeper session's timeout is clamped, and stays the same when the session is resumed", async () => {
  const { address } = await startZklServer(cleanup);
  expect((await openSession(cleanup, address, { timeoutMs: 1 })).connected.timeoutMs).toBe(500);
  const { connected } = await openSession(cleanup, address, { timeoutMs: 3_600_000 });
  expect(connected.timeoutMs).toBe(120_000);
  expect((await openSession(cleanup, address, { ...connected, timeoutMs: 5_000 })).connected).toEqual(connected);
});

it('a wrong ZooKeeper session password is reported as an expired session, without disturbing the owner', async () => {
  const { address } = await startZklServer(cleanup);
  const { client, connected } = await openSession(cleanup, address);
  const guess = await tryConnect(cleanup, address, { ...connected, password: new Uint8Array(16) });
  expect(guess.connected?.timeoutMs).toBe(0);
  expect((await client.send(requests.create('/mine', '', { flags: 1 }))).error).toBe(ERROR.ok);
  await client.call(requests.closeSession());
  expect((await tryConnect(cleanup, address, connected)).connected?.timeoutMs).toBe(0);
});

it('a ZooKeeper client that has seen a higher zxid than the cluster has gets no response', async () => {
  const { address, log } = await startZklServer(cleanup);
  const { connected } = await openSession(cleanup, address);
  const lastSeen = { epoch: 1_000, counter: 1 };
  expect((await tryConnect(cleanup, address, { ...connected, lastSeen })).connected).toBeUndefined();
  expect(log.events('zookeeper_connect_refused')).toMatchObject([
    { reason: expect.stringContaining('zxid') as string },
  ]);
});

it('TTL znodes and empty containers of ZooKeeper clients are deleted without extra options', async () => {
  const { address } = await startZklServer(cleanup, { timing: { emptyContainerMs: 0 } });
  const { client } = await openSession(cleanup, address);
  await client.call(requests.createTtl('/ttl', '', 1));
  await client.call(requests.createContainer('/box'));
  await client.call(requests.create('/box/a'));
  await client.call(requests.delete('/box/a'));
  await until(async () => (await client.call(requests.getChildren('/'))).join() === 'zookeeper');
});
