import type { Client } from '@zkl/client-sdk';
import { checkAdapter } from '@zkl/client-sdk/internal';
import manifest from '../package.json' with { type: 'json' };

/**
 * Extracts the single zkl client. It may be passed alone, or in an array as redlock's API expects.
 */
export function oneClient(given: Client | Iterable<Client>): Client {
  const clients = typeof given === 'object' && Symbol.iterator in given ? [...given] : [given];
  const [client] = clients;
  if (clients.length !== 1 || typeof client?.transaction !== 'function') {
    throw new Error(
      `Redlock needs exactly one client from @zkl/client-sdk, which connects to all servers. It was given ${clients.length} value(s).`,
    );
  }
  checkAdapter(manifest, client);
  return client;
}
