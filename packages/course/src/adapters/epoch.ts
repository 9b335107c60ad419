import type { Message } from '@zkl/consensus';
import type { CoreContext } from '../../../consensus/src/core/core-context.ts';
import type { Learner } from '../../../consensus/src/core/learner.ts';
import { chooseEpoch, onEpoch } from '../starters/epoch.ts';
import { senderTo } from './leader-follower-helpers.ts';
import { wrongUse } from './check-student-values.ts';

export function choose({ acceptedEpoch, currentEpoch, learners, epochSeen }: CoreContext): number {
  const promised = [...learners.values()].map((learner) => learner.acceptedEpoch);
  // An earlier attempt to lead may have met a higher promise.
  if (epochSeen > Math.max(0, ...promised)) promised.push(epochSeen);
  const epoch = chooseEpoch({ acceptedEpoch, currentEpoch }, promised);
  if (!Number.isInteger(epoch)) throw wrongUse('chooseEpoch must return an integer', epoch);
  if (epoch <= acceptedEpoch) throw wrongUse(`chooseEpoch must return more than ${acceptedEpoch}`, epoch);
  return epoch;
}

/**
 * Whether the student's rule alone can reject an old leader. With a stalled disk it is asked too
 * late, and a server that has lost its promises has only its log to go by.
 */
export function decidesAlone({ disk, standing, last, acceptedEpoch }: CoreContext): boolean {
  return !disk.isStalled && standing === 'voter' && last.epoch <= acceptedEpoch;
}

export function respond(ctx: CoreContext, { leader, attempt, epoch }: Learner): void {
  const { currentEpoch, last: lastZxid } = ctx;
  const replyOf = ({ counts }: { counts: boolean }): Message => {
    if (typeof counts !== 'boolean') throw wrongUse('counts must be true or false', counts);
    // A promise makes an empty server a voter, and the student may make it after the reply.
    return {
      kind: 'ackEpoch',
      attempt,
      epoch,
      counts,
      currentEpoch,
      lastZxid,
      standing: counts ? 'voter' : ctx.standing,
    };
  };
  onEpoch(
    {
      get acceptedEpoch() {
        return ctx.acceptedEpoch;
      },
      currentEpoch,
      promise: (promised) => void ctx.promise(promised),
      leave: (reason) => ctx.look(reason),
      ...senderTo(ctx, leader, replyOf),
    },
    epoch,
  );
}
