/** What the cluster page says about one member. */
import type { MemberOverview, Overview } from '@zkl/client-sdk/inspect';
import { bytes, counterOf, epochOf, plural } from '../format.js';

export type MemberState =
  | 'leader'
  | 'follower'
  | 'observer'
  | 'joining'
  | 'syncing'
  | 'looking'
  | 'no response'
  | 'unreachable';

const SILENT_MS_MAX = 1_000;

export function stateOf(member: MemberOverview, leaderId: number): MemberState {
  const { status, absence, health, role } = member;
  // A leader that is busy or of an earlier release sends no status, but its followers name it.
  if (member.serverId === leaderId) return 'leader';
  if (absence === 'unreachable') return 'unreachable';
  if (status?.role === 'looking' || (status !== undefined && leaderId === 0)) return 'looking';
  // A member that is too slow to report still serves, as long as the leader receives its messages.
  const isInContact = health !== undefined && health.counts && health.silentMs < SILENT_MS_MAX;
  if (status === undefined && (leaderId === 0 || (absence === 'noResponse' && !isInContact))) return 'no response';
  if (status?.serving === false || health?.counts === false) return member.joining ? 'joining' : 'syncing';
  return role === 'voter' ? 'follower' : 'observer';
}

export const isServing = (state: MemberState): boolean => ['leader', 'follower', 'observer'].includes(state);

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
  const spare = spareVotersOf(overview);
  return isServing(stateOf(member, overview.leaderId)) ? spare > 0 : spare >= 0;
}

export const votersOf = ({ members }: Overview): MemberOverview[] => members.filter(({ role }) => role === 'voter');

export const quorumOf = (overview: Overview): number => Math.floor(votersOf(overview).length / 2) + 1;

/** How many serving voters there are beyond the quorum. Negative if the quorum is in doubt. */
export function spareVotersOf(overview: Overview): number {
  const serving = votersOf(overview).filter((member) => isServing(stateOf(member, overview.leaderId)));
  return Math.min(overview.failuresTolerated ?? Infinity, serving.length - quorumOf(overview));
}
