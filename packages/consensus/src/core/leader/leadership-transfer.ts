import type { CoreContext } from '../core-context.ts';
import type { TransferOutcome, TransferRefusal } from '../core-io.ts';
import type { LearnerProgress } from '../learner-progress.ts';
import type { ServerId } from '../server-id.ts';
import { compareZxid, sameZxid } from '../zxid.ts';

/** The reason that each server reports for the pause of a transfer. */
export const LEADERSHIP_TRANSFER = 'a leadership transfer';

interface Transfer {
  /** Undefined if the leader started the transfer itself, because it is not a voter. */
  readonly ticket: number | undefined;
  readonly successor: ServerId;
  readonly deadline: number;
  isNotified: boolean;
}

/**
 * Transfers leadership from a serving leader to another voter:
 *
 * 1. The leader rejects new writes, and waits until its log is committed and the successor has it.
 * 2. It notifies the successor, which starts to lead without an election.
 * 3. Once the successor confirms that, the leader sends the other learners there, and follows too.
 *
 * This replaces only the election. The successor establishes its epoch like any other leader, so a
 * late or lost message cannot lose a write. After an election timeout the leader resumes.
 */
export class LeadershipTransfer {
  readonly #ctx: CoreContext;
  #transfer: Transfer | undefined;

  constructor(ctx: CoreContext) {
    this.#ctx = ctx;
  }

  get inProgress(): boolean {
    return this.#transfer !== undefined;
  }

  /**
   * Starts a transfer to `to` or, by default, to the most up-to-date other voter. Returns why it
   * cannot start, if so.
   */
  start(ticket: number | undefined, to: ServerId | undefined): TransferRefusal | undefined {
    const { quorums, learners, now, ticks } = this.#ctx;
    if (to !== undefined && !quorums.isVoter(to)) return 'notVoter';
    const [successor] = [...learners.values()]
      .filter(({ id, counts }) => counts && quorums.isVoter(id) && id === (to ?? id))
      .sort(bySuitability);
    if (successor === undefined) return 'successorUnavailable';
    this.#transfer = { ticket, successor: successor.id, deadline: now + ticks.election, isNotified: false };
    return undefined;
  }

  advance(): void {
    const transfer = this.#transfer;
    if (transfer === undefined) return;
    const { learners, committed, last, now, outbox } = this.#ctx;
    if (now >= transfer.deadline) return this.end('transferTimedOut');
    const learner = learners.get(transfer.successor);
    if (transfer.isNotified || learner?.counts !== true) return;
    if (!sameZxid(committed, last) || !sameZxid(learner.durable, last)) return;
    transfer.isNotified = true;
    outbox.send(learner.id, { kind: 'leaving', attempt: learner.attempt, successor: learner.id });
  }

  /** Completes the transfer when the notified successor reports that it is leading. */
  onLeading(from: ServerId): void {
    if (this.#transfer?.successor !== from || !this.#transfer.isNotified) return;
    for (const { id, attempt } of this.#ctx.learners.values()) {
      if (id !== from) this.#ctx.outbox.send(id, { kind: 'leaving', attempt, successor: from });
    }
    this.#finish({ kind: 'transferred', leader: from });
    this.#ctx.become({ to: 'following', leader: from });
  }

  /** Abandons the transfer, if any. A successor that was notified may still take over. */
  end(reason: TransferRefusal): void {
    if (this.#transfer === undefined) return;
    this.#finish(this.#transfer.isNotified ? { kind: 'unknown' } : { kind: 'refused', reason });
  }

  #finish(outcome: TransferOutcome): void {
    const { ticket } = this.#transfer!;
    if (ticket !== undefined) this.#ctx.outbox.transfers.push({ ticket, outcome });
    this.#transfer = undefined;
  }
}

function bySuitability(a: LearnerProgress, b: LearnerProgress): number {
  return compareZxid(b.durable, a.durable) || b.lastHeard - a.lastHeard;
}
