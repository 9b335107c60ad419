/** Who leads, who serves, and how many more failures the cluster tolerates. */
import type { ServerStatus } from '@zkl/client-sdk';
import type { MemberFacts, QuorumFacts } from './cluster-facts.ts';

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

/**
 * The server that shows that there is a leader: the leader itself, or else a follower of a leader
 * whose status is missing, as through a tunnel. A deposed leader may not know it yet, so the latest
 * epoch counts.
 */
export function witnessOfLeader(statuses: readonly ServerStatus[]): ServerStatus | undefined {
  const serving = statuses
    .filter((status) => status.serving)
    .sort((a, b) => b.epoch - a.epoch || Number(b.role === 'leading') - Number(a.role === 'leading'));
  return serving.find(
    ({ role, leaderId }) =>
      role === 'leading' || (leaderId !== 0 && statuses.every(({ serverId }) => serverId !== leaderId)),
  );
}

export function memberStateOf(member: MemberFacts, leaderId: number): MemberState {
  const { status, absence, health, role } = member;
  // A busy leader sends no status, but its followers name it.
  if (member.serverId === leaderId && leaderId !== 0) return 'leader';
  if (absence === 'unreachable') return 'unreachable';
  if (status?.role === 'looking' || (status !== undefined && leaderId === 0)) return 'looking';
  // A member that is too slow to report still serves, as long as the leader receives its messages.
  const isInContact = health !== undefined && health.counts && health.silentMs < SILENT_MS_MAX;
  if (status === undefined && (leaderId === 0 || (absence === 'noResponse' && !isInContact))) return 'no response';
  if (status?.serving === false || health?.counts === false) return member.joining ? 'joining' : 'syncing';
  return role === 'voter' ? 'follower' : 'observer';
}

export function isServing(state: MemberState): boolean {
  return state === 'leader' || state === 'follower' || state === 'observer';
}

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/** How many serving voters there are beyond the quorum. Negative if the quorum is in doubt. */
export function spareVotersOf(facts: QuorumFacts): number {
  return Math.min(facts.failuresTolerated ?? Infinity, servingVotersOf(facts).length - quorumSizeOf(facts));
}

/**
 * Whether the voters that refuse this client's connection could have a leader among themselves. No
 * server that responds names one, but that says nothing about them.
 */
export function isLeaderUnknown({ members, leaderId }: QuorumFacts): boolean {
  const voters = members.filter(({ role }) => role === 'voter');
  const refusing = voters.filter(({ status, isAtConnectionLimit }) => status === undefined && isAtConnectionLimit);
  return leaderId === 0 && refusing.length >= majorityOf(voters.length);
}

export function servingVotersOf({ members, leaderId }: QuorumFacts): MemberFacts[] {
  return members.filter((member) => member.role === 'voter' && isServing(memberStateOf(member, leaderId)));
}

export function quorumSizeOf({ members }: QuorumFacts): number {
  return majorityOf(members.filter(({ role }) => role === 'voter').length);
}
