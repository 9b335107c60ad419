import type { Client } from '../client/api/client.ts';
import type { ClientInput } from '../base/api/client-options.ts';
import { createWebClient } from './web-client.ts';
import { checkClientArguments } from '../base/options/call-arguments.ts';

export * from '../common-exports.ts';

/**
 * Creates a client for browsers, based on `fetch`. It has the same API as the Node.js client, but
 * `discover` is off by default: a browser usually reaches the cluster through one address, and
 * cannot reach the members' own addresses.
 *
 * @param input - Options, or a connection string, as in Node.js. Endpoints may have a path:
 *   `https://example.org/zkl`.
 * @throws {@link BadArgumentsError} if `input` is malformed.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk/web';
 *
 * await using client = createClient({ endpoints: ['https://example.org/zkl'] });
 * const { value } = await client.register.read();
 * ```
 */
export function createClient(input: string | ClientInput): Client {
  checkClientArguments(input, arguments[1]);
  return createWebClient(input);
}
