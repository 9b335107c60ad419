import type { Client, LiveValue } from '@zkl/client-sdk';
import type { FastifyInstance } from 'fastify';
import { z } from 'zod';
import { RequestError } from './errors.ts';
import { Flags } from './flags.ts';
import { postEntry } from './post-entry.ts';
import { openAccount, readBalance } from './store.ts';

// The account becomes part of a lock's path, so it must have no slash or dot.
const Params = z.object({ account: z.string().regex(/^[\w-]{1,64}$/) });
const Headers = z.object({ 'idempotency-key': z.string().min(1).max(128) });
const Body = z.object({ amount: z.int32() });

export function addRoutes(
  app: FastifyInstance,
  client: Client,
  flags: LiveValue<Flags>,
): void {
  app.put('/accounts/:account', async (request) => {
    const { account } = Params.parse(request.params);
    await openAccount(account);
    return { balance: await readBalance(account) };
  });

  app.get('/accounts/:account', async (request) => {
    const { account } = Params.parse(request.params);
    return { balance: await readBalance(account) };
  });

  app.post('/accounts/:account/entries', async (request) => {
    const { account } = Params.parse(request.params);
    const { amount } = Body.parse(request.body);
    // The prefix keeps a caller from using up the key of a fee.
    const key = `request:${Headers.parse(request.headers)['idempotency-key']}`;

    const posting = { account, key, amount, overdraft: flags.value.overdraft };
    const entry = await postEntry(client, posting, { timeoutMs: 2_000 });
    if (entry.amount !== amount) {
      throw new RequestError(422, 'This key was used for another amount.');
    }
    if (!entry.accepted) throw new RequestError(422, 'Insufficient funds.');
    return { balance: entry.balance };
  });

  app.get('/flags', async () => flags.value);

  app.patch('/flags', async (request) => {
    const changes = Flags.partial().strict().parse(request.body);
    // Unlike set(), update() keeps a concurrent change of another flag.
    await flags.update((stored) => Flags.parse({ ...stored, ...changes }));
    return changes;
  });

  // It succeeds while zkl is unavailable, because balances can still be read.
  app.get('/health', async () => ({ zkl: client.state }));
}
