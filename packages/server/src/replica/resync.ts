/**
 * Options of a resync, which restarts a server's layers so that it copies its state from the leader
 * again.
 */
export interface ResyncOptions {
  /** Why the resync is needed. It goes into the log and into the marker in the data directory. */
  readonly reason: string;
  /**
   * Whether to move the log, snapshots and accepted epoch aside first, so that the server starts as
   * with an empty disk.
   */
  readonly setAside: boolean;
  /**
   * A description of the lost data. If set, the server does not count towards any quorum until a
   * leader has repaired it. Otherwise a server that moved its data aside is treated like one with a
   * new disk.
   */
  readonly damage?: string | undefined;
}

/** Runs resyncs one at a time, and merges requests that arrive together into one resync. */
export class ResyncQueue {
  readonly #begin: (options: ResyncOptions, onRunEnded: () => void) => Promise<void>;
  #current: Resync | undefined;

  /**
   * @param begin - Performs one resync and never rejects. It calls `onRunEnded` once the old run
   *   has stopped; requests after that need a resync of their own.
   */
  constructor(begin: (options: ResyncOptions, onRunEnded: () => void) => Promise<void>) {
    this.#begin = begin;
  }

  /**
   * Resolves when a resync that satisfies `options` has finished, which may be one already in
   * progress.
   */
  take(options: ResyncOptions): Promise<void> {
    const before = this.#current;
    if (before?.isEnding === true && (before.setAside || !options.setAside)) return before.done;
    const resync: Resync = { setAside: options.setAside, isEnding: true, done: Promise.resolve() };
    const run = (): Promise<void> =>
      this.#begin(options, () => {
        resync.isEnding = false;
      });
    resync.done = (before?.done ?? Promise.resolve()).then(run).finally(() => {
      if (this.#current === resync) this.#current = undefined;
    });
    this.#current = resync;
    return resync.done;
  }

  /** Resolves when all requested resyncs have finished. Undefined if none is in progress. */
  get underWay(): Promise<void> | undefined {
    return this.#current?.done;
  }
}

interface Resync {
  readonly setAside: boolean;
  /** True until the old run has stopped. Until then, further requests can share this resync. */
  isEnding: boolean;
  done: Promise<void>;
}
