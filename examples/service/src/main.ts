// One instance of the service. All instances run this same file.
import { randomUUID } from 'node:crypto';
import { createClient, schedule } from '@zkl/client-sdk';
import { config } from './config.ts';
import { pool } from './database.ts';
import { directory } from './directory.ts';
import { chargeFees } from './fees.ts';
import { followFlags } from './flags.ts';
import { createHttpServer } from './http-server.ts';
import { addRoutes } from './routes.ts';
import { createTables } from './tables.ts';

const app = createHttpServer();
const client = createClient({ logger: app.log }); // reads ZKL_ENDPOINTS
// Without a listener, the loss of an idle connection would end the process.
pool.on('error', (error) => app.log.warn(error.message));

await createTables();
const flags = await followFlags(client);
addRoutes(app, client, flags);

const url = await app.listen({ host: config.HOST, port: config.PORT });
const listing = directory(client).announce('accounts', randomUUID(), { url });
const fees = schedule(
  client,
  'account-fees',
  { cron: config.FEE_CRON },
  (run) => chargeFees(client, flags.value.fee, run),
);

await new Promise((resolve) => {
  process.on('SIGTERM', resolve);
  process.on('SIGINT', resolve);
});

// 1. Get no new work: callers and the schedule turn to the other instances.
await Promise.all([listing.close(), fees.close()]);
// 2. Finish the running requests, which may still be waiting for a lock.
await app.close();
// 3. Close zkl's client. It waits for any function that still holds a lock,
//    but gives up after 5 s. The exit code must not hide that.
const late = setTimeout(() => (process.exitCode = 1), 4_990);
await client.close();
clearTimeout(late);
// 4. Close the pool last, because such a function uses it.
await pool.end();
