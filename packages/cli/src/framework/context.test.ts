import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, Socket, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Connection } from './context.js';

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
