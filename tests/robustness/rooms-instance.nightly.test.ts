/** Runs instances of examples/rooms as processes, with slow saves, slow clients and IPv6. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { get } from 'node:http';
import type { Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Connections } from '../../examples/rooms/connections.ts';
import { buildFile } from '../build/build-program.ts';
import { makeBuildDirectory } from '../build/reaper.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { eventually, PATIENCE_MS, until } from '../support/until.ts';

const HAS_IPV6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));

const cleanup = new Cleanup();
const connections = new Connections();
let outDir: string;
let cluster: Awaited<ReturnType<typeof startCluster>>;
beforeAll(async () => {
  cleanup.add(() => connections.close());
  outDir = await makeBuildDirectory(join(import.meta.dirname, '..'), 'rooms-');
  cleanup.add(() => rm(outDir, { recursive: true, force: true }));
  await buildFile(join(import.meta.dirname, '../../examples/rooms/instance.ts'), outDir);
  cluster = await startCluster(cleanup, 1);
});
afterAll(() => cleanup[Symbol.asyncDispose]());

async function start(settings: Record<string, string> = {}) {
  const env = { ZKL_ENDPOINTS: cluster.endpoints.join(), ...settings };
  const child = spawn(process.execPath, [join(outDir, 'instance.js')], { env });
  cleanup.add(() => child.kill('SIGKILL'));
  let log = '';
  child.stderr.on('data', (data) => (log += String(data)));
  const [line] = (await eventually('an instance to listen', once(child.stdout, 'data'))) as [Buffer];
  return { child, address: String(line).trim(), log: () => log };
}

/** Opens a WebSocket from which nothing is read. */
async function openUnread(address: string): Promise<Socket> {
  const key = Buffer.alloc(16).toString('base64');
  const headers = {
    connection: 'upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': key,
  };
  const [, socket] = (await once(get(address.replace('ws', 'http'), { headers }), 'upgrade')) as [unknown, Socket];
  return socket.pause().on('error', () => undefined);
}

test.skipIf(!HAS_IPV6)('an instance forwards over IPv6', async () => {
  const [a, b] = await Promise.all([start({ HOST: '::1' }), start({ HOST: '::1' })]);
  await connections.send(a.address, { room: 'six', id: '1', text: 'one' });
  const reply = await connections.send(b.address, { room: 'six', id: '2', text: 'two' });
  expect(reply).toMatchObject({ position: 2, owner: a.address });
});

test('a client that stops reading is disconnected, and one that reads a burst is not', async () => {
  const { address } = await start();
  const message = (id: number) => ({ room: 'full', id: String(id), text: 'x'.repeat(900) });
  await Promise.all(Array.from({ length: 500 }, (_, id) => connections.send(address, message(id))));
  const request = { ...message(499), after: 0 };

  const replies = await Promise.all(Array.from({ length: 100 }, () => connections.send(address, request)));
  expect(replies.filter((reply) => 'error' in reply && reply.error !== 'unread replies')).toEqual([]);

  const socket = await openUnread(address);
  const text = JSON.stringify({ call: 1, body: { ...request, text: '' } });
  // A short text frame, whose mask is zero.
  const frame = Buffer.concat([Buffer.of(0x81, 0x80 + text.length, 0, 0, 0, 0), Buffer.from(text)]);
  await until('the disconnection', () => {
    if (socket.writableLength === 0) socket.write(Buffer.alloc(1_000 * frame.length, frame));
    return socket.destroyed;
  });
  expect(await connections.send(address, { ...message(0), room: 'other' })).toMatchObject({ position: 1 });
});

test.concurrent.for([
  { saveMs: 7_000, code: 0 },
  { saveMs: 3_600_000, code: 1 },
])(
  'a deploy during a save of $saveMs ms exits with $code',
  { timeout: 50_000 + 2 * PATIENCE_MS },
  async ({ saveMs, code }) => {
    const instance = await start({ SAVE_MS: String(saveMs) });
    const room = `deploy-${saveMs}`;
    const send = () => connections.send(instance.address, { room, id: '1', text: 'last' });
    // A refusal shows that the room has accepted the others, and is saving.
    const refusal = await Promise.race(Array.from({ length: 1_001 }, send));
    expect(refusal).toMatchObject({ error: 'too many messages wait for a save' });
    instance.child.kill('SIGTERM');
    expect(await once(instance.child, 'close')).toEqual([code, null]);
    expect(instance.log().includes('keys not saved: 1')).toBe(code === 1);
    expect((await cluster.client().get(`/rooms/${room}`)).text().includes('last')).toBe(code === 0);
  },
);
