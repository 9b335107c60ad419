/** Prints what three workers of node:cluster get when they embed a server, one after another. */
import cluster from 'node:cluster';
import { once } from 'node:events';
import { join } from 'node:path';
import { createServer, type ServerError } from '@zkl/server';

const [directory = '', port] = process.argv.slice(2);
if (cluster.isPrimary) {
  for (const NAME of ['first', 'first', 'second'])
    process.stdout.write(`${(await once(cluster.fork({ NAME }), 'message'))[0]}\n`);
  process.exit();
}
try {
  await createServer({ dataDir: join(directory, process.env['NAME']!), port: Number(port), logger: false });
  process.send?.('started');
} catch (error) {
  const { code, message } = error as ServerError;
  process.send?.(`${code}: ${message}`);
}
