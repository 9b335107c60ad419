// Exercise 3: docs/course/3-who-should-lead.md
import { compareZxid, type Vote } from '@zkl/consensus';

/**
 * Rule 1: whether this server stands.
 *
 * @param own - A vote for this server.
 * @param votes - The latest vote of each other server that it hears.
 * @param size - The number of all servers, including this one and dead ones.
 */
export function stands(own: Vote, votes: readonly Vote[], size: number): boolean {
  // YOUR TURN: this server stands even if it cannot win.
  return true;
}

/**
 * Rule 2: returns this server's vote, which is `own` or one of the ballots.
 *
 * @param own - A vote for this server if it stands, and otherwise for nobody.
 * @param ballots - The latest vote of each other server that it hears, by that server's id.
 */
export function chooseVote(own: Vote, ballots: ReadonlyMap<number, Vote>): Vote {
  // YOUR TURN: this server never votes for another.
  return own;
}

/** Positive if `a` has the better history, negative if `b` does, and otherwise 0. */
export function compareHistories(a: Vote, b: Vote): number {
  // YOUR TURN: all histories compare as equal, so the highest id wins.
  return 0;
}

/** Whether `a` is the better vote. If the histories are equal, the higher id is better. */
function isBetter(a: Vote, b: Vote): boolean {
  return (compareHistories(a, b) || a.leader - b.leader) > 0;
}
