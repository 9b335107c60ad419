import type { SessionInfo } from '@zkl/client-sdk/inspect';
import { escapeControls, hex } from '../format.ts';

/** Names a session's client for display. ZooKeeper's protocol has no client names. */
export function clientLabel({ client, sessionId }: Pick<SessionInfo, 'client' | 'sessionId'>): string {
  if (client?.protocol === 'zookeeper') return `ZooKeeper client ${client.address}`.trim();
  return escapeControls(client?.name || `session ${hex(sessionId)}`);
}
