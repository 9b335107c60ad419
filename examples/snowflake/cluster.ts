import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer } from '@zkl/server';

/**
 * Returns the servers in ZKL_ENDPOINTS. If that is not set, starts a temporary server, which is
 * removed when the example exits.
 */
export async function openCluster(): Promise<{ readonly endpoints: readonly string[] } & AsyncDisposable> {
  const given = process.env.ZKL_ENDPOINTS;
  if (given) return { endpoints: given.split(','), [Symbol.asyncDispose]: () => Promise.resolve() };
  const dataDir = await mkdtemp(join(tmpdir(), 'zkl-example-'));
  const server = await createServer({ dataDir, port: 0, logger: false });
  await server.ready;
  return {
    endpoints: [`127.0.0.1:${server.address.port}`],
    [Symbol.asyncDispose]: async () => {
      await server[Symbol.asyncDispose]();
      await rm(dataDir, { recursive: true });
    },
  };
}
