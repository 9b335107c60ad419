import { compareZxid, type Zxid } from '../core/zxid.js';

/**
 * Work that follows from applied writes, and is done in later turns of the event loop.
 *
 * @internal
 */
export interface Downstream {
  /** True if writes are applied faster than this work is done. */
  readonly isCongested: boolean;
  /** Calls `task` once, after a bounded amount of work. `isCongested` is false by then. */
  wait(task: () => void): void;
}

/** What `Backpressure` needs from its node. */
export interface BackpressureDependencies {
  /** The commit point if this server is a serving follower, and otherwise undefined. */
  readonly committedAsFollower: () => Zxid | undefined;
  readonly applied: () => Zxid;
  readonly resumeApplying: () => void;
}

/**
 * Slows a follower down to the pace of its downstream work, while its event loop stays free for
 * heartbeats. Committed blocks wait in the log, and new ones are written and acknowledged only
 * after those are applied. To the leader this is a slow disk, so it delays writes only if a quorum
 * needs this follower.
 */
export class Backpressure {
  downstream: Downstream | undefined;
  readonly #dependencies: BackpressureDependencies;
  /** The next disk write waits until this zxid is applied. */
  #awaited: Zxid | undefined;

  constructor(dependencies: BackpressureDependencies) {
    this.#dependencies = dependencies;
  }

  /** After false, `resumeApplying` is called. */
  mayApply(): boolean {
    const { committedAsFollower, resumeApplying } = this.#dependencies;
    if (this.downstream?.isCongested !== true || committedAsFollower() === undefined) return true;
    this.downstream.wait(resumeApplying);
    return false;
  }

  /** After false, ask again when blocks have been applied, or the role has changed. */
  mayWrite(): boolean {
    if (this.#awaited === undefined && this.downstream?.isCongested !== true) return true;
    const committed = this.#dependencies.committedAsFollower();
    this.#awaited = committed && (this.#awaited ?? committed);
    if (this.#awaited !== undefined && compareZxid(this.#dependencies.applied(), this.#awaited) < 0) return false;
    this.#awaited = undefined;
    return true;
  }
}
