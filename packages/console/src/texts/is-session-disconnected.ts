import type { SessionClient } from '@zkl/client-sdk/inspect';

/**
 * Whether a session's client has lost its connection. A lease of `LockService` never has a stream,
 * and therefore no client name.
 */
export function isDisconnected(client: SessionClient | undefined): boolean {
  return client?.connected === false && !(client.protocol === 'zkl' && client.name === '');
}
