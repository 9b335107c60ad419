import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { freePort } from '../../../tests/support/ports.ts';
import type { Surroundings } from './surroundings.ts';
import { StoreServer } from './store-server.ts';

/** Starts an empty `redis-server` with these additional flags. */
export async function startRedis(
  flags: readonly string[],
  { folder, cleanup }: Pick<Surroundings, 'folder' | 'cleanup'>,
): Promise<StoreServer> {
  const port = await freePort();
  const data = join(folder, `redis-${port}`);
  await mkdir(data);
  const args = ['--port', `${port}`, '--bind', '127.0.0.1', '--dir', data, ...flags];
  const server = new StoreServer(port, { command: 'redis-server', args }, `${data}.log`);
  cleanup.defer(() => server.kill());
  await server.start();
  return server;
}
