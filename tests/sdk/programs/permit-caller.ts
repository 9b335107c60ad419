/**
 * A program that keeps 20 calls of `withPermit` going, and prints a JSON line for each that ends.
 * Its session outlasts any test.
 *
 *     permit-caller.ts ENDPOINTS PATH PERMITS
 */
import { setTimeout as delay } from 'node:timers/promises';
import { createClient, withPermit } from '@zkl/client-sdk';

const [endpoints = '', path = '', permits = ''] = process.argv.slice(2);
const client = createClient({ endpoints: endpoints.split(','), sessionTimeoutMs: 120_000 });
await Promise.all(
  Array.from({ length: 20 }, async () => {
    for (;;) {
      await withPermit(client, path, Number(permits), () => delay(5));
      process.stdout.write(`${JSON.stringify({ event: 'done' })}\n`);
    }
  }),
);
