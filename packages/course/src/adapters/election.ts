import type { ServerId, Vote } from '@zkl/consensus';
import type { CoreContext } from '../../../consensus/src/core/core-context.ts';
import * as student from '../starters/election.ts';
import { hasPlainQuorum, votersAmong } from './leader-follower-helpers.ts';
import { wrongUse } from './check-student-values.ts';

type Ballots = ReadonlyMap<ServerId, { readonly vote: Vote }>;

export function compare(a: Vote, b: Vote): number {
  const order = student.compareHistories(a, b);
  if (typeof order !== 'number' || Number.isNaN(order)) throw wrongUse('compareHistories must return a number', order);
  return order;
}

/** Whether all candidates are voters. An observer loses a tie, which the course does not teach. */
export function isPlainElection(ctx: CoreContext, ballots: Ballots): boolean {
  return hasPlainQuorum(ctx) && ballots.values().every(({ vote }) => !vote.leader || ctx.quorums.isVoter(vote.leader));
}

/** zkl also counts a peer whose first vote is still due. That only saves a message. */
export function stands(ctx: CoreContext, own: Vote, ballots: Ballots, counts: (peer: ServerId) => boolean): boolean {
  const votes = votesOf(votersAmong(ctx, ballots), counts);
  const result = student.stands(own, [...votes.values()], ctx.quorums.voters.length);
  if (typeof result !== 'boolean') throw wrongUse('stands must return true or false', result);
  return result;
}

export function chooseVote(own: Vote, ballots: Ballots, included: ReadonlySet<ServerId>): Vote {
  const vote = student.chooseVote(
    own,
    votesOf(ballots, (peer) => included.has(peer)),
  ) as Vote | undefined;
  if (vote?.zxid === undefined || !Number.isInteger(vote.leader)) throw wrongUse('chooseVote must return a vote', vote);
  return vote;
}

function votesOf(ballots: Ballots, keeps: (peer: ServerId) => boolean): Map<ServerId, Vote> {
  return new Map([...ballots].filter(([peer]) => keeps(peer)).map(([peer, { vote }]) => [peer, vote]));
}
