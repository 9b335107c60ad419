/**
 * Counts quorums a second time, for the assertions. It deliberately shares no code with `Quorums`
 * or the leader, so that one mistake cannot be in both. It runs at every commit, so it allocates
 * nothing.
 */

import type { LearnerProgress } from './learner-progress.ts';
import type { MemberLists } from './member-lists.ts';
import type { Standing } from './messages.ts';
import type { ServerId } from './server-id.ts';
import { compareZxid, type Zxid } from './zxid.ts';

/** The part of `CoreContext` that the assertions read. They change none of it. */
export interface ServerState {
  readonly id: ServerId;
  readonly standing: Standing;
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  readonly last: Zxid;
  readonly durable: Zxid;
  readonly committed: Zxid;
  readonly lastNumber: number;
  readonly memberLists: Pick<MemberLists, 'latest' | 'zxid'>;
  readonly learners: ReadonlyMap<ServerId, LearnerProgress>;
}

/** One voter set or, during joint consensus, the old set and the new set. */
export type VoterSets = readonly (readonly ServerId[])[];

/** Whether a majority of every set passes `test`. `hasSelf` is the result for the leader itself. */
export function isQuorum<T>(
  { id, learners }: ServerState,
  sets: VoterSets,
  hasSelf: boolean,
  test: (learner: LearnerProgress, value: T) => boolean,
  value: T,
): boolean {
  for (const voters of sets) {
    let count = 0;
    for (const voter of voters) {
      const learner = learners.get(voter);
      if (voter === id ? hasSelf : learner !== undefined && keepsPromises(learner) && test(learner, value)) count++;
    }
    if (count <= voters.length - count) return false;
  }
  return sets.length > 0;
}

/** A server that may have lost a promise is in no quorum until it has been admitted. */
function keepsPromises({ recovering, standing, admission }: LearnerProgress): boolean {
  return !recovering && (standing !== 'damaged' || admission !== undefined);
}

/** Whether the learner has promised the new epoch to this leader, and so to no other. */
export function hasPromised(learner: LearnerProgress): boolean {
  return learner.promiseCounts;
}

/** Whether the learner made that promise with a history that is not ahead of the leader's. */
export function isNotAhead(learner: LearnerProgress, { currentEpoch, last }: ServerState): boolean {
  return learner.promiseCounts && (learner.currentEpoch - currentEpoch || compareZxid(learner.lastZxid, last)) <= 0;
}

/** Whether the learner has durably stored the leader's epoch, and the log up to `zxid`. */
export function hasStored(learner: LearnerProgress, zxid: Zxid): boolean {
  return learner.synced && compareZxid(learner.durable, zxid) >= 0;
}

/** Whether the learner has answered a ping with a higher number than this one. */
export function hasAnsweredAfter(learner: LearnerProgress, number: number): boolean {
  return learner.barrier > number;
}

/** Whether `after` continues with the newest voters of `before`, and not both are joint. */
export function isOneStep(before: VoterSets, after: VoterSets): boolean {
  const [newest = [], first = []] = [before.at(-1), after[0]];
  const isSame = newest.length === first.length && newest.every((id) => first.includes(id));
  return isSame && (before.length === 1 || after.length === 1);
}
