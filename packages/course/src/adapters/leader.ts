import type { Zxid } from '@zkl/consensus';
import type { CoreContext } from '../../../consensus/src/core/core-context.ts';
import { CommitRule } from '../starters/leader.ts';
import { votersAmong } from './leader-follower-helpers.ts';
import { checkZxid } from './check-student-values.ts';

export { hasPlainQuorum } from './leader-follower-helpers.ts';

export function advanceCommit(ctx: CoreContext): void {
  const quorums = { voters: [...ctx.quorums.voters] };
  const commitTo = (zxid: Zxid): void => ctx.commitTo(checkZxid('commitTo', zxid));
  new CommitRule({ durable: ctx.durable, quorums, commitTo }, votersAmong(ctx, ctx.learners)).advanceCommit();
}
