import type { OpenChannel } from '../transport/channel/channel.ts';
import type { ClientBounds } from '../base/options/client-bounds.ts';
import type { ClientOptions } from '../base/api/client-options.ts';
import { resolveOptions } from '../engine/shared/resolve-options.ts';
import { STREAMING } from '../engine/stream/connection/node-streaming-parts.ts';
import type { Client } from './api/client.ts';
import { INTERNALS } from './internals.ts';
import { pollMembersWhileIdle } from './poll-members.ts';
import { ZklClient } from './zkl-client.ts';

/** The reason why a client with a custom transport cannot use `zkl+srv://`. */
export const NOT_ON_TCP = {
  reason: 'SRV records are only resolved for TCP connections that the client opens itself',
  hint: 'Resolve the servers yourself and pass them as endpoints',
};

/**
 * Like `createClient`, but with a custom channel implementation.
 *
 * @param bounds - Overrides of the client's buffer limits.
 * @throws {@link BadArgumentsError} if the options are malformed.
 */
export function createClientOver(
  open: OpenChannel,
  options: string | ClientOptions,
  bounds: Partial<ClientBounds> = {},
): Client {
  const resolved = resolveOptions(options, { discover: true, noClusterNames: NOT_ON_TCP });
  const client = new ZklClient({ ...resolved, bounds: { ...resolved.bounds, ...bounds } }, open, STREAMING);
  pollMembersWhileIdle(client[INTERNALS].caller!);
  return client;
}
