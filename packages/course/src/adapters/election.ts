import type { Standing, Vote } from '@zkl/consensus';
import type { CoreContext } from '../../../consensus/src/core/core-context.js';
import { compareHistories, Tally, type Ballots } from '../starters/election.js';
import { hasPlainQuorum, votersAmong } from './leader-follower-helpers.js';
import { wrongUse } from './check-student-values.js';

export function compare(a: Vote, b: Vote): number {
  const order = compareHistories(a, b);
  if (typeof order !== 'number' || Number.isNaN(order)) throw wrongUse('compareHistories must return a number', order);
  return order;
}

export function isPlainElection(ctx: CoreContext, { leader }: Vote): boolean {
  return hasPlainQuorum(ctx) && ctx.quorums.isVoter(leader);
}

export function hasQuorum(
  ctx: CoreContext,
  vote: Vote,
  ballots: Ballots,
  counts: (standing: Standing) => boolean,
): boolean {
  const context = { id: ctx.id, standing: ctx.standing, quorums: { voters: [...ctx.quorums.voters] } };
  return new Tally(context, vote, votersAmong(ctx, ballots), counts).hasQuorum();
}
