// Exercise 2: docs/course/2-what-is-a-majority.md
import { compareZxid, type Zxid } from '@zkl/consensus';

export interface Context {
  /** The leader's own disk has the log up to here. */
  readonly durable: Zxid;
  /** `voters` has the ids of all servers, including the leader and dead ones. */
  readonly quorums: { readonly voters: readonly number[] };
  /** Commits everything up to `zxid`. Does nothing if that is already committed. */
  commitTo(zxid: Zxid): void;
}

/** What the leader knows of a connected follower. */
export interface Learner {
  readonly durable: Zxid;
  readonly synced: boolean;
  readonly recovering: boolean;
}

export class CommitRule {
  readonly #ctx: Context;
  readonly #learners: ReadonlyMap<number, Learner>;

  constructor(ctx: Context, learners: ReadonlyMap<number, Learner>) {
    this.#ctx = ctx;
    this.#learners = learners;
  }

  /** Called, on a new instance, whenever a server may have stored more of the log. */
  advanceCommit(): void {
    // YOUR TURN: this leader checks only its own disk.
    this.#ctx.commitTo(this.#ctx.durable);
  }
}
