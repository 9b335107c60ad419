import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { createClient } from '@zkl/client-sdk';
import { sample } from '@zkl/dev-tools/sample';
import { afterAll, afterEach, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { planCluster } from '../support/cluster.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { answerTo, GET_METRICS, handshake, newAuthority, outcomeOf } from '../tls/support.ts';

// The servers run in this process, so an unhandled error fails the run.
const cleanup = new Cleanup();
const files = await (await newAuthority(cleanup)).server();
const options = { tls: { ...files, mode: 'required', peers: 'required' } } as const;
const cluster = await planCluster(cleanup, 2);
const [server] = await Promise.all([cluster.start(1, options), cluster.start(2, options)]);
const { port } = server.address;
await cluster.untilUp();

const hello = await new Promise<Buffer>((write) =>
  connectTls({ socket: new Duplex({ read: () => undefined, write }) }),
);
const sockets: Socket[] = [];

afterAll(() => cleanup[Symbol.asyncDispose]());
afterEach(async () => {
  await expectServed();
  for (const socket of sockets.splice(0)) socket.destroy();
  await until('only the other server to be left', () => server.connections === 1);
});

async function expectServed(): Promise<void> {
  await using client = createClient({
    endpoints: [`127.0.0.1:${port}`],
    discover: false,
    tls: files,
    timeoutMs: PATIENCE_MS,
  });
  expect(await outcomeOf(client.get('/'))).toBe('served');
}

async function open(): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => undefined);
  sockets.push(socket);
  await once(socket, 'connect');
  return socket;
}

async function sendOnEach(connections: number, bytes: Buffer): Promise<void> {
  for (let opened = 0; opened < connections; opened += 100)
    await Promise.all(Array.from({ length: 100 }, async () => (await open()).resume().write(bytes)));
}

/** Wraps a socket so that `send` controls how the TLS bytes are written. */
function through(raw: Socket, send: (bytes: Buffer) => unknown): Duplex {
  const write = (bytes: Buffer, _: unknown, done: () => void): void =>
    void Promise.resolve(send(bytes)).then(() => done());
  const stream = new Duplex({ allowHalfOpen: false, read: () => undefined, write });
  raw.on('data', (bytes) => stream.push(bytes)).on('close', () => stream.push(null));
  return stream;
}

it('incomplete TLS hellos delay neither a client nor a restarting peer, and are closed', async () => {
  await sendOnEach(sample(1_000), hello.subarray(0, 100));
  await cluster.start(2, options);
  await cluster.untilUp();
  await expectServed();
  await until('all to be closed', () => sockets.every(({ destroyed }) => destroyed));
  expect(cluster.log.messages('tls_failed').length).toBeLessThan(10);
});

it('connections that stall after their TLS hello are evicted for new ones', async () => {
  await sendOnEach(200, hello);
  await cluster.start(2, options);
  await cluster.untilUp();
  await expectServed();
  expect(sockets.some(({ destroyed }) => destroyed)).toBe(true);
});

it('a TLS hello that arrives byte by byte is served', async () => {
  const raw = await open();
  const socket = through(raw, async (bytes) => {
    for (const byte of bytes) await nextTurn(raw.write(Buffer.of(byte)));
  });
  const secure = await handshake(port, { caFile: files.caFile }, { socket, ecdhCurve: 'X25519' });
  expect(await answerTo(secure, GET_METRICS)).toContain('200 OK');
});

it.each([
  ['a record that is too long', Buffer.of(0x16, 3, 1, 0xff, 0xff)],
  ['a record that is no hello', Buffer.of(0x16, 3, 1, 0, 4, 9, 0, 0, 0)],
  ['garbage behind a hello', Buffer.concat([hello, Buffer.alloc(500, 7)])],
])('the server closes a TLS connection on %s', async (_, bytes) => {
  await sendOnEach(100, bytes);
  await until('all to be closed', () => sockets.every(({ destroyed }) => destroyed));
});

const OPENINGS = [
  ['zkl', '\x89ZKLCALL'],
  ['h2', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0'],
  ['http/1.1', GET_METRICS.replace('close', 'keep-alive')],
] as const;

it.each([...OPENINGS, ['zkl', ''] as const])(
  'a forged TLS record closes a %s connection (%#)',
  async (protocol, opening) => {
    const raw = await open();
    const secure = await handshake(port, files, {
      socket: through(raw, (bytes) => raw.write(bytes)),
      ALPNProtocols: [protocol],
    });
    secure.resume().write(opening, 'latin1');
    await once(secure, opening === '' ? 'session' : 'data');
    raw.write(Buffer.concat([Buffer.of(0x17, 3, 3, 0, 32), Buffer.alloc(32)]));
    await until('its end', () => raw.destroyed);
  },
);

it.each(OPENINGS)('a TLS renegotiation closes a %s connection', async (protocol, opening) => {
  const secure = await handshake(port, files, { maxVersion: 'TLSv1.2', ALPNProtocols: [protocol] });
  secure.resume().write(opening, 'latin1');
  await once(secure, 'data');
  sockets.push(secure);
  let isRenegotiated = false;
  secure.renegotiate({}, (error) => (isRenegotiated = error === null));
  secure.write('\0');
  await until('its end', () => secure.destroyed || secure.readableEnded);
  expect(isRenegotiated).toBe(false);
});

it('a client that requests 2 GB and never reads costs the server little memory', async () => {
  await using client = createClient({ endpoints: [`127.0.0.1:${port}`], tls: files, timeoutMs: PATIENCE_MS });
  await client.create('/large', Buffer.alloc(1_000_000));
  const raw = await open();
  const only = through(raw, (bytes) => raw.write(bytes));
  await using deaf = createClient({
    endpoints: [`127.0.0.1:${port}`],
    tls: files,
    discover: false,
    readsInFlightMax: 2_000,
    attemptTimeoutMs: PATIENCE_MS,
    timeoutMs: PATIENCE_MS,
    connect: () => only,
  });
  await deaf.get('/');
  raw.pause();
  const before = process.memoryUsage.rss();
  for (let reads = 0; reads < 2_000; reads++) void outcomeOf(deaf.get('/large'));
  await until('answers to pile up', () => raw.readableLength > 10_000);
  for (let writes = 0; writes < 50; writes++) await client.set('/', 'x');
  expect(process.memoryUsage.rss() - before).toBeLessThan(300_000_000);
});
