import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, Socket, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '@zkl/client-sdk';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Connection } from './context.ts';

test('without endpoints or a local cluster, zkl uses the default address, or names it', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'zkl-default-'));
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  onTestFinished(() => rm(directory, { recursive: true }).finally(() => vi.restoreAllMocks()));
  vi.spyOn(process, 'cwd').mockReturnValue(directory);
  // A real server may be using the default port, so connections go to a free one instead.
  const dialled: string[] = [];
  const connect = Reflect.get(Socket.prototype, 'connect') as (this: Socket, to: object) => Socket;
  vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (this: Socket, given: unknown) {
    const [to] = [given].flat() as { host: string; port: number }[];
    dialled.push(`${to!.host}:${to!.port}`);
    return connect.call(this, { host: '127.0.0.1', port });
  });

  await using connection = new Connection({ timeoutMs: 200 });
  await expect((await connection.client()).exists('/')).rejects.toThrow('127.0.0.1:7001');
  expect(new Set(dialled)).toEqual(new Set(['127.0.0.1:7001']));
  await connection.reset();
  await once(server.close(), 'close');
  await expect(connection.client()).rejects.toThrow('nothing listens on 127.0.0.1:7001');
});

test("the late session of an interrupted command does not replace the next command's", async () => {
  const [late, used] = [1n, 2n].map((id) => ({ id, state: 'connected', close: vi.fn(() => Promise.resolve()) }));
  let finishOpening!: (session: unknown) => void;
  const opening = new Promise((resolve) => (finishOpening = resolve));
  const session = vi.fn().mockReturnValueOnce(opening).mockResolvedValueOnce(used);
  const connection = new Connection({ timeoutMs: 1 });
  vi.spyOn(connection, 'client').mockResolvedValue({ session } as unknown as Client);
  const interrupted = connection.session();
  expect(await connection.session()).toBe(used);
  finishOpening(late);
  await interrupted;
  expect(connection.lastSession).toBe(used);
  expect([late!.close.mock.calls.length, used!.close.mock.calls.length]).toEqual([1, 0]);
});
