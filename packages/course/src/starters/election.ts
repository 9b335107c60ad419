// Exercise 3: docs/course/3-who-should-lead.md
import { compareZxid, type Standing, type Vote } from '@zkl/consensus';

/** Positive if `a` has the better history, negative if `b` does, and otherwise 0. */
export function compareHistories(a: Vote, b: Vote): number {
  // YOUR TURN: all histories compare as equal, so the highest id wins.
  return 0;
}

/** How servers rank votes. It is 0 only for the same candidate with the same history. */
function compareVotes(a: Vote, b: Vote): number {
  return compareHistories(a, b) || a.leader - b.leader;
}

export interface Context {
  readonly id: number;
  readonly standing: Standing;
  /** `voters` has the ids of all servers, including this one and dead ones. */
  readonly quorums: { readonly voters: readonly number[] };
}

/** The latest vote of each other server that has sent one, by its id. */
export type Ballots = ReadonlyMap<number, { readonly vote: Vote; readonly standing: Standing }>;

export class Tally {
  readonly #ctx: Context;
  readonly #vote: Vote;
  readonly #ballots: Ballots;
  readonly #counts: (standing: Standing) => boolean;

  constructor(ctx: Context, vote: Vote, ballots: Ballots, counts: (standing: Standing) => boolean) {
    this.#ctx = ctx;
    this.#vote = vote;
    this.#ballots = ballots;
    this.#counts = counts;
  }

  /** Whether the election is over. Called, on a new instance, whenever a vote may have changed. */
  hasQuorum(): boolean {
    // YOUR TURN: this server treats its own vote as a majority.
    return true;
  }
}
