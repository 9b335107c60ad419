import type { NodeStatus, ServerId } from '@zkl/consensus';

/**
 * The servers that have the leader's log and are not recovering, whether or not they vote. Only a
 * serving leader knows them, so the list is empty on every other server.
 */
export function syncedMemberIds({ role, serving, peers }: NodeStatus, selfId: ServerId): ServerId[] {
  return role === 'leading' && serving ? [selfId, ...peers.filter(({ counts }) => counts).map(({ id }) => id)] : [];
}
