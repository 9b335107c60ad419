import type { Zxid } from '@zkl/consensus';
import type { CoreContext } from '../../../consensus/src/core/core-context.js';
import { CommitRule } from '../starters/leader.js';
import { votersAmong } from './leader-follower-helpers.js';
import { checkZxid } from './check-student-values.js';

export { hasPlainQuorum } from './leader-follower-helpers.js';

export function advanceCommit(ctx: CoreContext): void {
  const quorums = { voters: [...ctx.quorums.voters] };
  const commitTo = (zxid: Zxid): void => ctx.commitTo(checkZxid('commitTo', zxid));
  new CommitRule({ durable: ctx.durable, quorums, commitTo }, votersAmong(ctx, ctx.learners)).advanceCommit();
}
