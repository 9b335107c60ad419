/** The leader's rules for who votes and who stays a member. They depend only on their arguments. */

import { MEMBERS_MAX, nextVoters, type ServerId } from '@zkl/consensus';

/** What the leader knows about a member. */
export interface MemberState {
  readonly id: ServerId;
  readonly isVoter: boolean;
  readonly wantsVote: boolean;
  /** Whether it has the leader's log and is not recovering. */
  readonly counts: boolean;
  /** For how long it has counted without interruption, and without withdrawing. */
  readonly countingMs: number;
  /** Whether it has announced its stop. It may still be running. */
  readonly isStopping: boolean;
  /** Whether it is connected to the leader, or is starting. */
  readonly isPresent: boolean;
  readonly silentMs: number;
  /** For how long it has rejected clients, because it cannot write its log or keep up with it. */
  readonly withdrawnMs: number;
  /** The members to which it is connected. Undefined until it has reported them. */
  readonly connected: readonly ServerId[] | undefined;
  /** Why it could not vote even with all connections, as the end of a sentence about it. */
  readonly defect: string | undefined;
}

/** Stopped voters lose their votes without a replacement only if this many voters remain. */
const VOTERS_MIN = 3;

/** The observers that can be promoted together, in ascending order. */
export function promotable(members: readonly MemberState[]): ServerId[] {
  const chosen: ServerId[] = [];
  for (const member of members)
    if (!member.isVoter && obstacleOf(member, members, chosen) === undefined) chosen.push(member.id);
  return chosen;
}

/**
 * Why an observer cannot take the vote of the next server that stops. It is also an obstacle that a
 * voter is down, because the observer is needed to replace that one. For a member that has got a
 * vote since, the only obstacle is that the voters that are down leave no stop to spare.
 */
export function whyNoStandby(candidate: MemberState, members: readonly MemberState[]): string | undefined {
  const voters = members.filter(({ isVoter }) => isVoter);
  const down = voters.filter((voter) => !isAvailable(voter));
  const waits = down[0] && `waits for voter ${down[0].id} to return or to be replaced`;
  if (candidate.isVoter) return 2 * (down.length + 1) < voters.length ? undefined : waits;
  return obstacleOf(candidate, members, []) ?? waits;
}

/** A voter that reaches only the leader cannot help to elect that leader's successor. */
function obstacleOf(observer: MemberState, members: readonly MemberState[], chosen: ServerId[]): string | undefined {
  if (!observer.wantsVote || observer.isStopping) return 'wants no vote';
  if (!observer.counts) return 'has not caught up with the leader';
  const needed = members.filter((member) => (member.isVoter && isAvailable(member)) || chosen.includes(member.id));
  const missing = needed.find(({ id }) => observer.connected?.includes(id) === false);
  return observer.defect ?? (missing && `has no connection to server ${missing.id}: check addresses and firewalls`);
}

function isAvailable({ counts, isStopping, withdrawnMs }: MemberState): boolean {
  return counts && !isStopping && withdrawnMs === 0;
}

/**
 * The voters that the cluster should have, in ascending order.
 *
 * 1. Observers replace the voters that stop, that have been silent or withdrawn for
 *    `replaceAfterMs`, and that want no vote, in that order.
 * 2. While a voter is down, the remaining observers are kept to replace it. Promoting them would
 *    enlarge the quorum, and the next replacement of a machine could then lose it.
 * 3. Otherwise the voters grow to an odd number.
 * 4. In the end the lowest ids vote. A member that returns thereby gets its vote back from the
 *    spare, which may share a zone with another voter. It must first have counted for
 *    `replaceAfterMs`, so that a server that keeps crashing does not displace a healthy one.
 */
export function planVoters(members: readonly MemberState[], replaceAfterMs: number, isLevelDue = false): ServerId[] {
  const voters = members.filter(({ isVoter }) => isVoter);
  const spare = promotable(members);
  const replaceable = new Set([
    ...voters.filter(({ isStopping }) => isStopping),
    ...voters.filter(({ silentMs }) => silentMs >= replaceAfterMs),
    ...voters.filter(({ withdrawnMs }) => withdrawnMs >= replaceAfterMs),
    ...voters.filter(({ wantsVote }) => !wantsVote),
  ]);
  const replaced = [...replaceable].slice(0, spare.length);
  const kept = voters.filter((voter) => !replaced.includes(voter));
  if (replaced.length > 0) return [...idsOf(kept), ...spare.slice(0, replaced.length)].sort((a, b) => a - b);
  if (!voters.every(isAvailable)) return withoutStopped(voters, replaceAfterMs, isLevelDue);
  const grown = nextVoters({ voters: idsOf(voters), silent: [], ready: spare });
  if (grown.length > voters.length) return grown;
  const isStable = ({ id, countingMs }: MemberState): boolean => spare.includes(id) && countingMs >= replaceAfterMs;
  return idsOf(members.filter((member) => member.isVoter || isStable(member))).slice(0, voters.length);
}

/**
 * Drops voters that stopped long ago and have no replacement. Starting two new servers before
 * stopping two old ones leaves three of five voters, which tolerate no failure, while three of
 * three tolerate one. Dropping a single voter gains nothing, unless it delays a feature level.
 */
function withoutStopped(voters: readonly MemberState[], replaceAfterMs: number, isLevelDue: boolean): ServerId[] {
  const stopped = voters.filter(({ isStopping, silentMs }) => isStopping && silentMs >= replaceAfterMs);
  const count = Math.max(0, Math.min(stopped.length, voters.length - VOTERS_MIN));
  const dropped = stopped.slice(0, isLevelDue ? count : count - (count % 2));
  return idsOf(voters.filter((voter) => !dropped.includes(voter)));
}

/**
 * The absent observers that are removed from the member list. One that has announced its stop
 * rejoins by itself when it starts. Any other may only be cut off, and would then stay removed
 * until its restart, so it is kept until it delays a feature level or a new server joins.
 */
export function departed(
  members: readonly MemberState[],
  replaceAfterMs: number,
  occasion: 'none' | 'featureLevel' | 'join',
): ServerId[] {
  const absent = members.filter(({ isVoter, isPresent }) => !isVoter && !isPresent);
  const overdue = absent.filter(({ isStopping, silentMs }) =>
    silentMs >= replaceAfterMs ? isStopping || occasion !== 'none' : isStopping && occasion === 'join',
  );
  const needsSpace = occasion === 'join' && overdue.length === 0 && members.length >= MEMBERS_MAX;
  return idsOf(needsSpace ? absent.sort((a, b) => b.silentMs - a.silentMs).slice(0, 1) : overdue);
}

function idsOf(members: readonly MemberState[]): ServerId[] {
  return members.map(({ id }) => id);
}
