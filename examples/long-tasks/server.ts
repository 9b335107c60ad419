import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient } from '@zkl/client-sdk';
import { z } from 'zod';
import { startAgents } from './agents.ts';
import { openStore } from './store.ts';

/** Names become parts of paths in zkl, so they must not contain a slash. */
const Name = z.string().regex(/^[\w-]{1,64}$/);
const Stop = z.object({ conversation: Name });
const Message = Stop.extend({
  customer: Name,
  steps: z.coerce.number().int().min(1).max(1_000),
});

/** Replace this with a call of your model, and pass it the signal. */
async function model(key: string, signal: AbortSignal): Promise<void> {
  console.log(`calling the model for ${key}`);
  await sleep(1_000, null, { signal });
}

const client = createClient();
const agents = await startAgents(client, openStore('agents.db'), model);

async function handle({ method, url = '' }: IncomingMessage): Promise<number> {
  const { pathname, searchParams } = new URL(url, 'http://localhost');
  const query = Object.fromEntries(searchParams);
  if (method !== 'POST') return 405;
  if (pathname === '/send') await agents.send(Message.parse(query));
  else if (pathname === '/stop')
    await agents.stop(Stop.parse(query).conversation);
  else return 404;
  return 202;
}

const server = createServer((request, response) => {
  handle(request).then(
    (status) => response.writeHead(status).end(),
    (error: unknown) => {
      const status = error instanceof z.ZodError ? 400 : 500;
      response.writeHead(status, { 'content-type': 'text/plain' });
      response.end(`${String(error)}\n`);
    },
  );
});
server.listen(Number(process.env.PORT ?? 3000), '127.0.0.1', () => {
  console.log(`listening on port ${(server.address() as AddressInfo).port}`);
});

await new Promise((stop) => process.on('SIGTERM', stop).on('SIGINT', stop));
setTimeout(() => server.closeAllConnections(), 5_000).unref();
await new Promise((closed) => server.close(closed));
await client.close({ graceMs: 300_000 });
