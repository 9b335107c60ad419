// Exercise 7: docs/course/7-catch-up.md
import { compareZxid, type Zxid } from '@zkl/consensus';

/** `zxid` is the last one that the follower keeps. The leader then sends all that follows it. */
export type Plan = { mode: 'diff' | 'trunc'; zxid: Zxid } | { mode: 'snap' };

/**
 * The leader decides how a follower gets its log.
 *
 * @param theirs - Where the follower's log ends.
 * @param mine - Where the leader's recent blocks end, oldest first. It is never empty. The leader
 *   can send every block after `mine[0]`.
 */
export function planSync(theirs: Zxid, mine: Zxid[]): Plan {
  // YOUR TURN: this leader believes that every follower is up to date.
  return { mode: 'diff', zxid: mine.at(-1)! };
}

export interface Follower {
  /** The epoch of the last leader whose history this server has adopted. Its votes carry it. */
  readonly currentEpoch: number;
  /** Sets `currentEpoch` at once, and starts a disk write, which finishes after the log's. */
  adopt(epoch: number): void;
  /** Tells the leader, at once, that it can count on this follower. */
  send(message: 'synced'): void;
  /** The same, but only when all that this turn and earlier turns store is on disk. */
  sendWhenDurable(message: 'synced'): void;
}

/** The follower has received the whole history of the leader of `epoch`, at least in memory. */
export function onHistoryComplete(follower: Follower, epoch: number): void {
  // YOUR TURN: this follower reports at once.
  follower.adopt(epoch);
  follower.send('synced');
}
