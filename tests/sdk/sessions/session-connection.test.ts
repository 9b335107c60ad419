import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { acquireLease, createClient, withLock, type Client, type NodeClientOptions } from '@zkl/client-sdk';
import { afterAll, expect, it } from 'vitest';
import { IDLE_DELAYS } from '../../../packages/client-sdk/src/engine/cluster/server-connection.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { eventually, NEVER_MS, PATIENCE_MS, until } from '../../support/until.ts';

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());
const { baseUrl } = await startServer(cleanup);
const PATIENT = {
  endpoints: [baseUrl],
  timeoutMs: NEVER_MS,
  attemptTimeoutMs: NEVER_MS,
  sessionTimeoutMs: PATIENCE_MS,
};

function observedClient(options: Partial<NodeClientOptions> = {}): { client: Client; sockets: Socket[] } {
  const sockets: Socket[] = [];
  const client = createClient({
    ...PATIENT,
    ...options,
    connect: ({ host, port }) => {
      sockets.push(connect(port, host));
      return sockets.at(-1)!;
    },
  });
  return { client: cleanup.use(client), sockets };
}

it('a client has one connection for all its sessions, and a second once it has data too', async () => {
  const { client, sockets } = observedClient();
  await client.connect();
  await withLock(client, '/count/lock', () => undefined);
  await (await client.session()).put('/written', 'by the session');
  expect(sockets).toHaveLength(1);
  expect(await client.exists('/written', { consistency: 'local' })).toBeDefined();
  expect(sockets).toHaveLength(2);
});

it.for<[string, (client: Client) => Promise<unknown>]>([
  ['an open session', (client) => client.session()],
  ['a closed session', async (client) => (await client.session()).close()],
  ['a lease, which has no stream', (client) => acquireLease(client, '/idle', { ttlMs: 10_000 })],
])('both connections are pinged while idle, after a read and %s', async ([, use], { onTestFinished }) => {
  const { quietMs } = IDLE_DELAYS;
  onTestFinished(() => void (IDLE_DELAYS.quietMs = quietMs));
  IDLE_DELAYS.quietMs = 30;
  const { client, sockets } = observedClient({ discover: false });
  await client.exists('/');
  await use(client);
  for (let pings = 0; pings < 3; pings += 1) {
    const before = sockets.map((socket) => socket.bytesRead);
    await until(() => sockets.every((socket, at) => socket.bytesRead > before[at]!));
  }
  expect(sockets.map((socket) => socket.destroyed)).toEqual([false, false]);
});

it(
  'a session opens and takes a lock while the data connection is blocked, and releases it after the blocked write',
  { tags: 'slow' },
  async () => {
    const { client, sockets } = observedClient();
    await client.exists('/');
    sockets[0]!.cork();
    const writing = client.create('/delayed');
    let hasRun = false;
    const locking = withLock(client, '/blocked/lock', () => void (hasRun = true), { sessionTimeoutMs: 8_000 });
    await until('the lock', () => hasRun);
    const session = await client.session();
    expect(await session.exists('/delayed')).toBeUndefined();
    expect(await session.exists('/blocked/lock')).toMatchObject({ numChildren: 1 });
    sockets[0]!.uncork();
    await eventually('the release', Promise.all([writing, locking]));
    expect((await session.exists('/blocked/lock'))?.numChildren ?? 0).toBe(0);
  },
);

it.for([false, true])(
  "a lock's function sees earlier writes in the client's mirror (ifAvailable: %s)",
  async (ifAvailable) => {
    const { client, sockets } = observedClient();
    const path = `/mirrored-${ifAvailable}`;
    await client.create(path);
    const mirror = await client.mirror(path);
    const data = sockets[0]!.pause();
    await observedClient().client.create(`${path}/new`);
    const { bytesWritten } = data;
    let isSeen: boolean | undefined;
    const locking = withLock(client, '/mirror-lock', () => (isSeen = mirror.get(`${path}/new`) !== undefined), {
      ifAvailable,
    });
    await until(() => isSeen !== undefined || data.bytesWritten > bytesWritten);
    data.resume();
    await locking;
    expect(isSeen).toBe(true);
  },
);

it("replies on the data connection do not hide the loss of the sessions' connection", { tags: 'slow' }, async () => {
  const { client, sockets } = observedClient({ attemptTimeoutMs: 500 });
  const session = await client.session();
  await session.exists('/');
  sockets.at(-1)!.pause();
  let isAnswered = false;
  void session.exists('/').then(() => (isAnswered = true));
  await until(async () => (await client.exists('/')) && isAnswered);
  expect(session.state).toBe('connected');
});

it.for(['data', 'sessions'])(
  'at the connection limit, all calls share the connection for %s',
  { tags: 'slow' },
  async (first) => {
    const full = await startServer(cleanup, { limits: { connectionsMax: 1 } });
    const { client, sockets } = observedClient({ endpoints: [full.baseUrl] });
    await (first === 'data' ? client.exists('/') : client.session());
    await client.cluster.whoami();
    await withLock(client, '/lock', () => client.create('/done'));
    expect(sockets).toHaveLength(2);
    await until(() => sockets[1]!.destroyed);
  },
);

/**
 * Counts the round trips to a new client's first lock, by delivering all responses in rounds. A
 * response that misses its round makes the count too high, but nothing makes it too low.
 */
async function countRoundTrips(path: string, roundMs: number): Promise<number> {
  const due: (() => void)[] = [];
  let rounds = 0;
  const timer = setInterval(() => {
    if (due.length > 0) rounds += 1;
    for (const deliver of due.splice(0)) deliver();
  }, roundMs);
  cleanup.add(() => clearInterval(timer));
  await using client = createClient({
    ...PATIENT,
    connect: ({ host, port }) => {
      const socket = connect({ host, port, noDelay: true });
      const near = new Duplex({ read: () => undefined, write: (bytes: Buffer, _, done) => socket.write(bytes, done) });
      // The TCP handshake takes a round.
      near.cork();
      due.push(() => near.uncork());
      socket.on('data', (bytes) => due.push(() => near.push(bytes))).on('error', (error) => near.destroy(error));
      return near.on('close', () => socket.destroy());
    },
  });
  return await withLock(client, path, () => rounds);
}

it.for(['exist', 'are missing'])(
  'a first lock takes five round trips if its ancestors %s',
  { tags: 'slow' },
  async (ancestors) => {
    if (ancestors === 'exist') await observedClient().client.create('/exist');
    let count = Infinity;
    for (let roundMs = 20; count > 5 && roundMs < 1_000; roundMs *= 2)
      count = await countRoundTrips(ancestors === 'exist' ? '/exist/lock' : `/missing-${roundMs}/a/lock`, roundMs);
    expect(count).toBe(5);
  },
);
