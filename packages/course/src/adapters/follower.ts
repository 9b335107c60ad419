import { compareZxid, type Block, type Zxid } from '@zkl/consensus';
import type { CoreContext } from '../../../consensus/src/core/core-context.ts';
import type { Learner } from '../../../consensus/src/core/learner.ts';
import { onBlocks, onCommit, type Follower } from '../starters/follower.ts';
import { senderTo } from './leader-follower-helpers.ts';
import { checkZxid } from './check-student-values.ts';

export function takeBlocks(ctx: CoreContext, learner: Learner, blocks: readonly Block[]): void {
  onBlocks(followerOf(ctx, learner), [...blocks]);
}

export function commit(ctx: CoreContext, learner: Learner, committed: Zxid): void {
  onCommit(followerOf(ctx, learner), committed);
}

function followerOf(ctx: CoreContext, { leader, attempt }: Learner): Follower {
  return {
    get last() {
      return ctx.last;
    },
    append: (block) => ctx.append(block),
    commitTo: (zxid) => {
      // zkl's own method stops at the end of the log, which here is a part of the student's rule.
      if (compareZxid(checkZxid('commitTo', zxid), ctx.last) > 0)
        throw new RangeError('commitTo got a zxid beyond the end of the log');
      ctx.commitTo(zxid);
    },
    leave: (reason) => ctx.look(reason),
    ...senderTo<{ ack: Zxid }>(ctx, leader, ({ ack }) => ({ kind: 'ack', attempt, zxid: checkZxid('ack', ack) })),
  };
}
