import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@zkl/client-sdk';

const PROBE_INTERVAL_MS = 1_000;

/**
 * Closes the client once zkl has not responded for the client's `timeoutMs`. Call it when a
 * shutdown begins: Nest closes the client only after its HTTP server, which would wait forever for
 * a request in `withLock` or `liveValue`. Resolves when the client is closed, by whomever.
 */
export async function closeIfUnreachable(client: Client, close: () => Promise<void>): Promise<void> {
  const isClosed = (): boolean => client.state === 'closed';
  while (!isClosed()) {
    await delay(PROBE_INTERVAL_MS, undefined, { ref: false });
    try {
      if (!isClosed()) await client.exists('/');
    } catch {
      // A refusal, such as NO_AUTH, is a response.
      if (client.state !== 'connected') return close();
    }
  }
}
