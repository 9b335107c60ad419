import type { CoreContext } from './core-context.ts';
import type { Vote } from './messages.ts';
import type { ServerId } from './server-id.ts';
import { stallTicksOf } from './tick-timeouts.ts';
import { sameZxid, type Zxid } from './zxid.ts';

/** What a follower knows of a voter that has no leader. */
interface LookingVoter {
  /** The commit point at which the follower waits, and since when the voter has looked at it. */
  committed: Zxid | undefined;
  readonly since: number;
  /** The time of the voter's last vote, and whether that was empty. */
  readonly votedAt: number;
  readonly wasEmpty: boolean;
}

/**
 * Decides when a follower has waited too long for its leader. A leader's quorum may answer pings
 * and include a failed disk, while a healthy voter that could replace that disk cannot reach the
 * leader.
 */
export class Blockage {
  readonly #ctx: CoreContext;
  readonly #voters = new Map<ServerId, LookingVoter>();
  /** The commit point at which the follower waits, and the first tick of that wait. */
  #wait: { readonly committed: Zxid; readonly since: number } | undefined;

  constructor(ctx: CoreContext) {
    this.#ctx = ctx;
  }

  onTick(isWaiting: boolean): void {
    const { now, committed } = this.#ctx;
    if (!isWaiting) this.#wait = undefined;
    else if (this.#waitingSince === undefined) this.#wait = { committed, since: now };
  }

  /**
   * Takes a vote that arrives while the follower waits.
   *
   * @param heartbeatAt - The leader's last ping. A later commit may be waiting behind a block.
   * @returns True if the follower should join the voter's election.
   */
  onVote(voter: ServerId, vote: Vote, heartbeatAt: number): boolean {
    const { now, ticks, committed, disk } = this.#ctx;
    const last = this.#voters.get(voter);
    const isEmpty = vote.leader === 0;
    // Twice the interval of its votes, because its clock may be slower.
    const keptLooking = last !== undefined && now - last.votedAt <= 2 * ticks.resendMax;
    let since = now;
    if (last?.committed !== undefined && sameZxid(last.committed, committed)) since = last.since;
    // Counting from this vote would hide a leader whose commits are only a few votes apart. Such a
    // leader may stay while this disk is fast, because the voter's may be as slow as the leader's.
    else if (keptLooking && disk.commitTicksMax > stallTicksOf(ticks))
      since = Math.max(last.votedAt, this.#waitingSince ?? now);
    this.#voters.set(voter, { committed, since, votedAt: now, wasEmpty: isEmpty });
    if (last === undefined) return false;
    // A voter with a slow disk repeats its empty vote. One with a stopped disk cannot help, and
    // sends it only once. An empty vote therefore counts only from its repetition.
    const helpfulAt = !isEmpty || (keptLooking && last.wasEmpty) ? now : last.votedAt;
    return Math.min(helpfulAt, heartbeatAt) - since >= disk.commitTicksMax;
  }

  /** Ends the current wait, but remembers which voters look. */
  restart(): void {
    this.#wait = undefined;
    for (const voter of this.#voters.values()) voter.committed = undefined;
  }

  forget(voter: ServerId): void {
    this.#voters.delete(voter);
  }

  get #waitingSince(): number | undefined {
    const wait = this.#wait;
    return wait !== undefined && sameZxid(wait.committed, this.#ctx.committed) ? wait.since : undefined;
  }
}
