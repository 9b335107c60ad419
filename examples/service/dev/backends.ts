// Starts the servers that the environment does not name.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { PGlite } from '@electric-sql/pglite';
import { PGLiteSocketServer } from '@electric-sql/pglite-socket';

// zkl's data must last as long as the database's: the fencing tokens of a new
// cluster would be lower than those in the accounts.
const dataDir = process.env.DATA_DIR ?? '.data';

/** Sets ZKL_ENDPOINTS to a single local server, unless it is set. */
export async function provideZkl(): Promise<AsyncDisposable | undefined> {
  if (process.env.ZKL_ENDPOINTS) return undefined;
  const { createServer } = await import('@zkl/server');
  const server = await createServer({
    dataDir: join(dataDir, 'zkl'),
    port: 0,
    logger: false,
  });
  await server.ready;
  process.env.ZKL_ENDPOINTS = `127.0.0.1:${server.address.port}`;
  return server;
}

/** Sets DATABASE_URL to PGlite, a Postgres in WebAssembly, unless it is set. */
export async function providePostgres(): Promise<AsyncDisposable | undefined> {
  if (process.env.DATABASE_URL) return undefined;
  await mkdir(dataDir, { recursive: true });
  const db = await PGlite.create(join(dataDir, 'postgres'));
  const server = new PGLiteSocketServer({
    db,
    host: '127.0.0.1',
    port: 0,
    maxConnections: 100,
  });
  await server.start();
  process.env.DATABASE_URL = `postgres://postgres@${server.getServerConn()}`;
  return {
    async [Symbol.asyncDispose]() {
      await server.stop();
      await db.close();
    },
  };
}
