/**
 * Bytes that may be encoded in one event loop iteration. The last piece of work may exceed the
 * budget.
 */
const BYTES_PER_ITERATION = 256 * 1024;

interface Waiting {
  readonly bytes: number;
  readonly resolve: () => void;
}

/**
 * Spreads a burst of work over several event loop iterations, first come, first served. Without it,
 * encoding one large event as JSON for hundreds of watchers would block heartbeats and all other
 * requests.
 */
export class EventLoopBudget {
  readonly #bytesMax: number;
  #used = 0;
  #isResetScheduled = false;
  readonly #waiting = new Set<Waiting>();

  constructor(bytesMax = BYTES_PER_ITERATION) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Charges `bytes` to the budget. Returns undefined if the work may run now, or else a promise
   * that resolves in the iteration in which it may.
   */
  take(bytes: number): Promise<void> | undefined {
    if (this.#waiting.size === 0 && this.#used < this.#bytesMax) {
      this.#use(bytes);
      return undefined;
    }
    return new Promise((resolve) => {
      this.#waiting.add({ bytes, resolve });
    });
  }

  #use(bytes: number): void {
    this.#used += bytes;
    if (this.#isResetScheduled) return;
    this.#isResetScheduled = true;
    setImmediate(() => this.#onNextIteration());
  }

  #onNextIteration(): void {
    this.#isResetScheduled = false;
    this.#used = 0;
    for (const waiting of this.#waiting) {
      if (this.#used >= this.#bytesMax) return;
      this.#waiting.delete(waiting);
      this.#use(waiting.bytes);
      waiting.resolve();
    }
  }
}

/** One budget for all servers in the process, because they share its event loop. */
export const eventLoopBudget = new EventLoopBudget();
