/** The time that reads get in one iteration of the event loop. The last one may exceed it. */
const SLICE_MS = 10;

/**
 * Keeps the reads of all connections and protocols from blocking heartbeats and writes. Once they
 * have taken a time slice, further ones wait for later iterations, and their owners take turns.
 * All reads wait while a snapshot is loaded in place of the znodes.
 *
 * Some work is never divided, and can extend a slice: encoding one response of at most 5 MiB, one
 * page of children, and a count inside a multi-read.
 */
export class ReadSlices {
  readonly isLoading: () => boolean;
  /** For each owner, in round-robin order: reads that have begun, and the others. */
  readonly #waiting = new Map<unknown, readonly [Set<() => void>, Set<() => void>]>();
  #usedMs = 0;
  #isNextDue = false;

  constructor(isLoading: () => boolean = () => false) {
    this.isLoading = isLoading;
  }

  /** While true, a read must `wait`. */
  get isSpent(): boolean {
    return this.#usedMs >= SLICE_MS || this.isLoading();
  }

  charge(ms: number): void {
    this.#usedMs += ms;
    if (this.isSpent) this.#scheduleNext();
  }

  /**
   * Calls `resume` in a slice that has time left. It must read at once or in a microtask.
   *
   * @param hasBegun - Such a read goes first, so that an owner has one unfinished result in memory.
   * @returns A function that cancels the wait.
   */
  wait(owner: unknown, resume: () => void, hasBegun: boolean): () => void {
    const queues = this.#waiting.get(owner) ?? ([new Set(), new Set()] as const);
    this.#waiting.set(owner, queues);
    const queue = queues[hasBegun ? 0 : 1].add(resume);
    this.#scheduleNext();
    return () => void queue.delete(resume);
  }

  /** Resumes the reads that have waited for the load. */
  onLoaded(): void {
    if (this.#waiting.size > 0) this.#scheduleNext();
  }

  #scheduleNext(): void {
    if (!this.#isNextDue) setImmediate(() => void this.#next());
    this.#isNextDue = true;
  }

  async #next(): Promise<void> {
    this.#isNextDue = false;
    this.#usedMs = 0;
    // Iterating over a Map also visits the owners that are inserted again.
    for (const [owner, queues] of this.#waiting) {
      if (this.isSpent) return;
      const queue = queues.find(({ size }) => size > 0);
      this.#waiting.delete(owner);
      if (queue === undefined) continue;
      this.#waiting.set(owner, queues);
      const [resume] = queue;
      queue.delete(resume!);
      resume!();
      await Promise.resolve();
    }
  }
}
