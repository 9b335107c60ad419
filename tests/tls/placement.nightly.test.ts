// Tests of which server a TLS client uses. Each move costs a handshake, so clients that make few
// calls ("light" clients) stay on followers.
import { connect, type LookupFunction, type Socket } from 'node:net';
import type { Client, NodeClientOptions } from '@zkl/client-sdk';
import { FileLogStore } from '@zkl/log-store';
import { afterAll, expect, it, vi } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { NEVER_MS, PATIENCE_MS, until } from '../support/until.ts';
import { newAuthority } from './support.ts';

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());

const authority = await newAuthority(cleanup);
const tls = { caFile: authority.caFile };
const opened = vi.spyOn(FileLogStore.prototype, 'open');
const cluster = await startCluster(cleanup, 3, {
  tls: { ...(await authority.server()), mode: 'required', peers: 'required' },
  peerSecret: 'a secret of all servers',
});
const storeOfServer3 = opened.mock.contexts[2] as FileLogStore;
opened.mockRestore();
const admin = cluster.client({ tls, timeoutMs: PATIENCE_MS });
await admin.create('/value');

function portOf(id: number): number {
  return Number(cluster.members[id]!.split(':')[1]);
}

/**
 * Returns a client that starts on one server and discovers the others, and the ports that it dials.
 */
function clientOf(id: number, options: Partial<NodeClientOptions> = {}): { client: Client; dialed: number[] } {
  const dialed: number[] = [];
  const client = cluster.client({
    endpoints: [cluster.members[id]!],
    tls,
    timeoutMs: PATIENCE_MS,
    attemptTimeoutMs: NEVER_MS,
    connect: ({ host, port }) => {
      dialed.push(port);
      return connect(port, host);
    },
    ...options,
  });
  return { client, dialed };
}

async function elect(id: number): Promise<void> {
  if ((await cluster.untilLeader()) !== id) await admin.cluster.transferLeadership(id);
  await cluster.untilUp();
}

async function serverOfWrite(client: Client): Promise<number> {
  return (await client.set('/value', 'x')).serverId;
}

it('a TLS client with few calls stays on a follower through an election, with one handshake', async () => {
  await elect(1);
  const { client, dialed } = clientOf(3);
  expect(await client.set('/value', 'x')).toMatchObject({ serverId: 3, leaderId: 1 });
  await elect(2);
  expect(await client.set('/value', 'y')).toMatchObject({ serverId: 3, leaderId: 2 });
  expect(dialed).toEqual([portOf(3)]);
});

it('a busy TLS client moves to the leader, and after an election keeps writing before it moves again', async () => {
  await elect(1);
  const { client } = clientOf(3);
  const { stat } = await client.get('/value');
  let writes = 0;
  const writeUntilOn = (id: number): Promise<unknown> =>
    until(`the client to use server ${id}`, async () => {
      const servers = await Promise.all(Array.from({ length: 20 }, () => serverOfWrite(client)));
      writes += servers.length;
      return servers.includes(id);
    });
  await writeUntilOn(1);
  await elect(2);
  expect([await serverOfWrite(client), await serverOfWrite(client)]).toEqual([1, 1]);
  await writeUntilOn(2);
  expect((await client.get('/value')).stat.version).toBe(stat.version + writes + 2);
});

it.each([
  ['a session', (client: Client) => client.session()],
  ['a watch', (client: Client) => client.watch('/value').ready()],
])('a TLS client with %s uses the leader, however few calls it makes', async (_, open) => {
  await elect(1);
  const { client } = clientOf(3, { leaderAfterCalls: 1_000_000 });
  expect(await serverOfWrite(client)).toBe(3);
  await open(client);
  await until('the client to use the leader', async () => (await serverOfWrite(client)) === 1);
  await elect(2);
  await until('the client to use the new leader', async () => (await serverOfWrite(client)) === 2);
  await client.close();
});

it('a TLS client that only watches moves to the leader without making another call', async () => {
  await elect(1);
  const { client } = clientOf(3);
  expect(await serverOfWrite(client)).toBe(3);
  await client.watch('/value').ready();
  await until('the watch to move', () => cluster.server(1).status().watches === 1);
  await until('the follower to drop it', () => cluster.server(3).status().watches === 0);
  await client.close();
});

it('a TLS client with few calls opens no second connection while it reconnects slowly', async () => {
  await elect(1);
  const sockets: Socket[] = [];
  // The test sets this delay above 500 ms, the silence after which an open stream tries another
  // server.
  let delayMs = 0;
  const lookup: LookupFunction = (_host, _options, done) => void setTimeout(() => done(null, '127.0.0.1', 4), delayMs);
  const { client } = clientOf(3, {
    connect: ({ port }) => {
      sockets.push(connect({ host: 'localhost', port, family: 4, lookup }));
      return sockets.at(-1)!;
    },
  });
  expect(await serverOfWrite(client)).toBe(3);
  delayMs = 1_200;
  sockets[0]!.destroy();
  await serverOfWrite(client);
  expect(sockets).toHaveLength(2);
});

it('a TLS client with few calls moves to the leader after a call has timed out on a follower', async () => {
  await elect(1);
  const { client } = clientOf(3);
  const { zxid } = await client.set('/value', 'x');
  const read = client.get('/value', { consistency: 'local', atLeast: zxid + 1_000n, timeoutMs: 100 });
  await expect(read).rejects.toMatchObject({ code: 'TIMEOUT' });
  expect(await serverOfWrite(client)).toBe(1);
});

it('a TLS client with few calls leaves a follower whose disk is frozen', async ({ onTestFinished }) => {
  await elect(1);
  const { client } = clientOf(3);
  expect(await serverOfWrite(client)).toBe(3);
  const write = storeOfServer3.write.bind(storeOfServer3);
  const frozen = new Promise<void>((thaw) => onTestFinished(() => thaw()));
  storeOfServer3.write = (...args) => frozen.then(() => write(...args));
  // The leader stops sending to a follower that has 16 MiB unacknowledged.
  for (let count = 0; count < 40; count++) await admin.set('/value', new Uint8Array(500_000));
  expect(await serverOfWrite(client)).not.toBe(3);
});
