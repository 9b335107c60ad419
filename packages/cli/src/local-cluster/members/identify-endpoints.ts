import type { Client } from '@zkl/client-sdk';

/**
 * Lets the client learn which server each of its endpoints leads to. Until then it looks for a
 * server at the address in the member list, which is unreachable from outside a port mapping.
 */
export async function identifyEndpoints({ cluster }: Client, signal?: AbortSignal): Promise<void> {
  await cluster.statusAll({ signal }).catch(() => undefined);
}
