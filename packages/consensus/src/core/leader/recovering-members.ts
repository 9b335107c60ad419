import type { CoreContext } from '../core-context.ts';
import type { LearnerProgress } from '../learner-progress.ts';
import { compareZxid, maxZxid, sameZxid, type Zxid } from '../zxid.ts';

/**
 * Admits recovering members: damaged servers, and fresh servers in an existing cluster. They are
 * synchronized and serve clients, but do not count toward quorums. A second NEWLEADER admits one
 * after the other servers alone have committed a block that was proposed after it joined.
 *
 * The delay prevents this (simulation, seed 10239;
 * testdata/recovering-member-does-not-help-an-old-leader.txt):
 *
 * 1. Server 2 promises epoch 2, and then loses its disk.
 * 2. It returns, and joins the leader of epoch 1, which is still running.
 * 3. If it counted immediately, epoch 1 could commit writes that epoch 2, which relies on that
 *    promise, never sees.
 *
 * A quorum of other servers that acknowledges a later block has not promised epoch 2. Any of them
 * that is asked to do so afterwards has a more up-to-date log than the would-be leader, which then
 * steps down.
 */
export class RecoveringMembers {
  readonly #ctx: CoreContext;

  constructor(ctx: CoreContext) {
    this.#ctx = ctx;
  }

  receive(learner: LearnerProgress): void {
    learner.recovering = true;
    learner.recoveringSince = this.#ctx.last;
  }

  onAckNewLeader(learner: LearnerProgress, zxid: Zxid): void {
    if (learner.admission !== undefined && sameZxid(zxid, learner.admission)) learner.recovering = false;
  }

  /**
   * Admits the recovering members that are ready. Returns true if one is waiting and nothing has
   * been proposed since it joined, in which case the leader proposes an empty block.
   */
  admit(learners: Iterable<LearnerProgress>, epoch: number): boolean {
    const { last } = this.#ctx;
    let needsBlock = false;
    for (const learner of learners) {
      if (!learner.recovering || !learner.synced || learner.admission !== undefined) continue;
      // The admission must also have a later zxid than the first NEWLEADER, so that the leader can
      // distinguish the two acks.
      const since = maxZxid(learner.recoveringSince, learner.syncTarget!);
      if (last.epoch !== epoch || compareZxid(last, since) <= 0) needsBlock = true;
      else this.#admitIfCommitted(learner, epoch, since);
    }
    return needsBlock;
  }

  #admitIfCommitted(learner: LearnerProgress, epoch: number, since: Zxid): void {
    const { committed, outbox } = this.#ctx;
    if (committed.epoch !== epoch || compareZxid(committed, since) <= 0) return;
    if (compareZxid(learner.sent, committed) < 0) return;
    if (this.#ctx.options.mayAdmit?.(learner.id) === false) return;
    learner.admission = committed;
    outbox.send(learner.id, { kind: 'newLeader', attempt: learner.attempt, epoch, zxid: committed });
  }
}
