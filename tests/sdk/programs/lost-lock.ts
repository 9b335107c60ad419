/**
 * Holds a lock until it is lost, and ends a little later without closing its client.
 *
 *     lost-lock.ts ENDPOINT
 */
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { createClient, withLock, type ZklError } from '@zkl/client-sdk';

const print = (line: object): void => void process.stdout.write(`${JSON.stringify(line)}\n`);
const client = createClient({ endpoints: process.argv.slice(2), discover: false, sessionTimeoutMs: 1_000 });
const code = await withLock(client, '/lost', async ({ signal }) => {
  print({ event: 'held' });
  await once(signal, 'abort');
}).catch((error: unknown) => (error as ZklError).code);
// By then the client is trying to close the session.
await delay(100);
process.on('exit', () => print({ event: 'exit', code }));
