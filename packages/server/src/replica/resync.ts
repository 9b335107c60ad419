/** How a server is to begin anew; see `ZklServer.resync`. */
export interface ResyncOptions {
  /** Why, in a sentence: for the log, and for the note in the data folder. */
  readonly reason: string;
  /** Whether log, snapshots and promises are put aside first, so that it begins as with an empty disk. */
  readonly setAside: boolean;
  /**
   * What it has forgotten: it counts for nothing until a leader has repaired it. Without this, one
   * that set its data aside counts as one with a new disk does.
   */
  readonly damage?: string | undefined;
}

/** Lets a server begin anew, once for all who ask for it at a time, and one time after the other. */
export class ResyncQueue {
  readonly #begin: (options: ResyncOptions, onRunEnded: () => void) => Promise<void>;
  #current: Turn | undefined;

  /** `begin` calls back when the run that is to end has ended: who asks later means the one after it. It never rejects. */
  constructor(begin: (options: ResyncOptions, onRunEnded: () => void) => Promise<void>) {
    this.#begin = begin;
  }

  /** Resolves when it has begun anew, whoever asked for it first. */
  take(options: ResyncOptions): Promise<void> {
    const before = this.#current;
    if (before?.isEnding === true && (before.setAside || !options.setAside)) return before.done;
    const turn: Turn = { setAside: options.setAside, isEnding: true, done: Promise.resolve() };
    const run = (): Promise<void> =>
      this.#begin(options, () => {
        turn.isEnding = false;
      });
    turn.done = (before?.done ?? Promise.resolve()).then(run).finally(() => {
      if (this.#current === turn) this.#current = undefined;
    });
    this.#current = turn;
    return turn.done;
  }

  /** Resolves when nothing of it is under way; undefined when that is so. */
  get underWay(): Promise<void> | undefined {
    return this.#current?.done;
  }
}

interface Turn {
  readonly setAside: boolean;
  /** The run that is to end has not ended yet. */
  isEnding: boolean;
  done: Promise<void>;
}
