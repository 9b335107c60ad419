import { endOf, type Zxid } from '@zkl/consensus';
import type { CoreContext } from '../../../consensus/src/core/core-context.ts';
import type { Learner } from '../../../consensus/src/core/learner.ts';
import { onHistoryComplete, planSync, type Plan } from '../starters/sync.ts';
import { senderTo } from './leader-follower-helpers.ts';
import { checkZxid, wrongUse } from './check-student-values.ts';

export function plan({ window }: CoreContext, theirs: Zxid): Plan {
  const recent = window.read(window.base, Infinity);
  const chosen = planSync(theirs, [window.base, ...(recent.kind === 'blocks' ? recent.blocks.map(endOf) : [])]);
  if (!['diff', 'trunc', 'snap'].includes(chosen?.mode)) throw wrongUse('planSync must return a Plan', chosen);
  if (chosen.mode !== 'snap') checkZxid(`a plan with the mode ${chosen.mode}`, chosen.zxid);
  return chosen;
}

export function complete(ctx: CoreContext, { leader, attempt, epoch }: Learner, zxid: Zxid): void {
  onHistoryComplete(
    {
      get currentEpoch() {
        return ctx.currentEpoch;
      },
      adopt: (adopted) => void ctx.adopt(adopted),
      ...senderTo(ctx, leader, () => ({ kind: 'ackNewLeader', attempt, epoch, zxid })),
    },
    epoch,
  );
}
