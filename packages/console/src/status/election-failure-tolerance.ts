/** The connections between voters. Followers need them only to elect the next leader. */
import type { MemberFacts, QuorumFacts } from './cluster-facts.ts';
import { quorumSizeOf, servingVotersOf, spareVotersOf } from './quorum.ts';

/** Bounds the search. It understates only the tolerance of nine voters or more. */
const FAILURES_SEARCHED_MAX = 3;

/** Two server ids, the lower one first. */
export type VoterPair = readonly [number, number];

/**
 * The serving voters that have no connection to each other at this moment. Both must report that,
 * unless the status of one is missing.
 */
export function disconnectedVotersOf(facts: QuorumFacts): VoterPair[] {
  const voters = servingVotersOf(facts);
  const lacks = ({ status }: MemberFacts, other: MemberFacts): boolean =>
    status?.peers.some(({ serverId, connected }) => serverId === other.serverId && !connected) === true;
  const isCut = (one: MemberFacts, other: MemberFacts): boolean =>
    lacks(one, other) && (other.status === undefined || lacks(other, one));
  return voters.flatMap((one) =>
    voters
      .filter((other) => one.serverId < other.serverId && (isCut(one, other) || isCut(other, one)))
      .map((other): VoterPair => [one.serverId, other.serverId]),
  );
}

/** The voters without which the others would be a majority, but might not elect a leader. */
export function indispensableVotersOf(facts: QuorumFacts): number[] {
  const pairs = disconnectedVotersOf(facts);
  if (pairs.length === 0 || spareVotersOf(facts) <= 0) return [];
  const ids = servingVotersOf(facts).map(({ serverId }) => serverId);
  return ids.filter((_, at) => !keepsServing(ids.toSpliced(at, 1), pairs, facts));
}

/** How many voters can fail, whichever they are, with a quorum left that can elect a leader. */
export function toleratedFailuresOf(facts: QuorumFacts): number {
  const spare = Math.max(0, spareVotersOf(facts));
  const pairs = disconnectedVotersOf(facts);
  if (pairs.length === 0) return spare;
  const survives = (ids: readonly number[], failures: number, from: number): boolean =>
    failures === 0
      ? keepsServing(ids, pairs, facts)
      : ids.every((_, at) => at < from || survives(ids.toSpliced(at, 1), failures - 1, at));
  const serving = servingVotersOf(facts).map(({ serverId }) => serverId);
  let tolerated = Math.min(spare, FAILURES_SEARCHED_MAX);
  while (tolerated > 0 && !survives(serving, tolerated, 0)) tolerated--;
  return tolerated;
}

/** A leader needs only its own connections. An election is certain only in a connected majority. */
function keepsServing(ids: readonly number[], pairs: readonly VoterPair[], facts: QuorumFacts): boolean {
  if (ids.length < quorumSizeOf(facts)) return false;
  const { leaderId } = facts;
  const cut = pairs.filter((pair) => pair.every((id) => ids.includes(id)));
  if (ids.includes(leaderId) && cut.every((pair) => !pair.includes(leaderId))) return true;
  return cut[0]?.some((id) => keepsServing(ids.toSpliced(ids.indexOf(id), 1), cut, facts)) ?? true;
}
