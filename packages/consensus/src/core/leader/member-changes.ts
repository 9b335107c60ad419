import type { CoreContext } from '../core-context.ts';
import type { ChangeOutcome, ChangeRefusal, MemberChange } from '../core-io.ts';
import { finalListOf, memberListFault, type MemberList } from '../member-list.ts';
import { Quorums } from '../quorum.ts';
import type { ServerId } from '../server-id.ts';
import { COUNTER_MAX, compareZxid, sameZxid, type Zxid } from '../zxid.ts';

/** The operations of a serving leader that a membership change needs. */
export interface ChangingLeader {
  /** Whether the server is this leader, or a synchronized learner that is not recovering. */
  counts(id: ServerId): boolean;
  /** The zxid up to which the server has durably stored the log; zero if it does not count. */
  readonly durableOf: (id: ServerId) => Zxid;
  /** Appends a members block or, without a list, an empty block. Returns its zxid. */
  append(list?: MemberList): Zxid;
}

interface Trial {
  readonly list: MemberList;
  readonly quorums: Quorums;
  readonly zxid: Zxid;
  readonly deadline: number;
}

/**
 * Changes the members by joint consensus (Ongaro 2014, section 4.3), one change at a time:
 *
 * 1. The leader appends an empty trial block, which a majority of the old voters and of the new
 *    voters must store. Step 2 cannot be undone, so new voters that cannot write to their disks
 *    would otherwise stop the cluster.
 * 2. It appends a list with both voter sets. Every quorum then needs a majority of each.
 * 3. Once that list is committed, it appends a list with only the new set.
 *
 * A change that keeps the voters has one set in step 2, and no step 3. Only a serving leader makes
 * changes. Its epoch is established, so the lists of all earlier leaders are committed or lost.
 */
export class MemberChanges {
  readonly #ctx: CoreContext;
  readonly #leader: ChangingLeader;
  /** The ticket of the change that this leader has accepted and not completed yet. */
  #ticket: number | undefined;
  #trial: Trial | undefined;

  constructor(ctx: CoreContext, leader: ChangingLeader) {
    this.#ctx = ctx;
    this.#leader = leader;
  }

  get inProgress(): boolean {
    return this.#ticket !== undefined || this.#ctx.quorums.isJoint || !this.#isListCommitted;
  }

  get #isListCommitted(): boolean {
    return compareZxid(this.#ctx.memberLists.zxid, this.#ctx.committed) <= 0;
  }

  /** Starts a membership change, or returns why it cannot start. */
  start(ticket: number, change: MemberChange): ChangeRefusal | undefined {
    const { memberLists, now, ticks } = this.#ctx;
    if (this.inProgress || !sameZxid(change.basedOn, memberLists.zxid)) return 'changeInProgress';
    const list = this.#firstListOf(change);
    if (memberListFault(list) !== undefined || change.voters.some((id) => change.removed?.includes(id))) {
      return 'invalidChange';
    }
    const quorums = Quorums.of(list);
    // Check this before the trial block is appended, so that retries of a change that cannot
    // succeed do not fill the log.
    if (!Quorums.ofVoters(change.voters).isQuorum((id) => this.#leader.counts(id))) return 'newVotersUnavailable';
    if (!this.#hasZxidLeft()) return 'noQuorum';
    this.#ticket = ticket;
    this.#trial = { list, quorums, zxid: this.#leader.append(), deadline: now + ticks.election };
    return undefined;
  }

  /**
   * Advances the membership change, if its next step is due. Leaving joint consensus depends only
   * on the log, so a new leader completes the change of its predecessor.
   */
  advance(): void {
    if (this.#trial !== undefined) return this.#checkTrial(this.#trial);
    if (!this.#isListCommitted) return;
    const { quorums, memberLists } = this.#ctx;
    if (quorums.isJoint) {
      if (this.#hasZxidLeft()) this.#leader.append(finalListOf(memberLists.latest!.list));
    } else if (this.#ticket !== undefined) {
      this.#finish({ kind: 'committed', zxid: memberLists.zxid });
    }
  }

  /** Reports the outcome of a pending membership change when this server stops leading. */
  end(): void {
    if (this.#ticket === undefined) return;
    this.#finish(this.#trial === undefined ? { kind: 'unknown' } : { kind: 'refused', reason: 'noQuorum' });
  }

  #firstListOf({ voters, members, removed = [] }: MemberChange): MemberList {
    const { quorums, memberLists } = this.#ctx;
    const old = quorums.voters;
    const next = voters.toSorted((a, b) => a - b);
    const keepsVoters = next.length === old.length && old.every((id) => next.includes(id));
    const ids = [...quorums.ids, ...members.map(({ id }) => id)];
    return {
      voters: keepsVoters ? [next] : [old, next],
      members: members.filter(({ id }) => old.includes(id) || !removed.includes(id)).sort((a, b) => a.id - b.id),
      removed: old.filter((id) => removed.includes(id)),
      highestId: Math.max(memberLists.latest?.list.highestId ?? 0, ...ids),
    };
  }

  #checkTrial({ list, quorums, zxid, deadline }: Trial): void {
    const isStored = compareZxid(quorums.reachedByQuorum(this.#leader.durableOf), zxid) >= 0;
    if (!isStored) {
      if (this.#ctx.now >= deadline) this.#finish({ kind: 'refused', reason: 'trialTimedOut' });
    } else if (this.#hasZxidLeft()) {
      this.#trial = undefined;
      this.#leader.append(list);
    }
  }

  /** Steps down if the epoch has no zxid left, so that the next epoch can continue the change. */
  #hasZxidLeft(): boolean {
    const { last, currentEpoch } = this.#ctx;
    if (last.epoch !== currentEpoch || last.counter < COUNTER_MAX) return true;
    this.#ctx.look('the counter of this epoch is used up');
    return false;
  }

  #finish(outcome: ChangeOutcome): void {
    this.#ctx.outbox.changes.push({ ticket: this.#ticket!, outcome });
    this.#ticket = this.#trial = undefined;
  }
}
