/** What the cluster page says about one member. */
import type { MemberOverview, Overview } from '@zkl/client-sdk/inspect';
import { indispensableVotersOf } from '../../status/election-failure-tolerance.ts';
import { isServing, memberStateOf, spareVotersOf, type MemberState } from '../../status/quorum.ts';
import { bytes, counterOf, epochOf, plural } from '../format.ts';

/** The CSS class that a member is drawn with. */
export function classOf(state: MemberState): string {
  if (isServing(state)) return state;
  return state === 'unreachable' || state === 'no response' ? 'absent' : 'pending';
}

/**
 * How far a member is behind the leader; undefined if the leader does not know. Two members report
 * their statuses at different moments, so only the leader's own records can be compared.
 */
export function lagOf({ members, leaderId }: Overview, serverId: number): string | undefined {
  const leader = members.find((member) => member.serverId === leaderId)?.status;
  const peer = leader?.peers.find((candidate) => candidate.serverId === serverId);
  if (leader === undefined || peer === undefined || !peer.connected) return undefined;
  if (!peer.synced) return peer.lagBytes > 0 ? bytes(peer.lagBytes) : undefined;
  if (peer.durableZxid >= leader.committedZxid) return '0 writes';
  const isSameEpoch = epochOf(peer.durableZxid) === epochOf(leader.committedZxid);
  return plural(counterOf(leader.committedZxid) - (isSameEpoch ? counterOf(peer.durableZxid) : 0), 'write');
}

/** Whether the cluster keeps its quorum if a member stops; undefined if there is no quorum. */
export function isSafeToStop(overview: Overview, member: MemberOverview): boolean | undefined {
  if (overview.leaderId === 0) return undefined;
  // During a membership change, the quorum of the next member list is needed too.
  if (overview.changing) return false;
  if (member.role === 'observer') return true;
  if (indispensableVotersOf(overview).includes(member.serverId)) return false;
  const spare = spareVotersOf(overview);
  return isServing(memberStateOf(member, overview.leaderId)) ? spare > 0 : spare >= 0;
}

export const votersOf = ({ members }: Overview): MemberOverview[] => members.filter(({ role }) => role === 'voter');
