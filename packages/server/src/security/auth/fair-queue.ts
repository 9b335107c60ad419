const WAITING_MAX = 4_096;
/** Above this queue length, a job is accepted only from an address that has none queued. */
const CONGESTED = 2_048;
const PER_ADDRESS_MAX = 512;

/**
 * Runs one job at a time, round-robin by client address, so that a flood from one address does not
 * starve the others.
 */
export class FairQueue {
  /**
   * The jobs of each address, in round-robin order. A job stays in its list until it has finished.
   */
  readonly #jobs = new Map<string, (() => Promise<void>)[]>();
  #waiting = 0;

  /** Queues a job and returns its result, or returns undefined if the queue is full. */
  add<T>(address: string, job: () => Promise<T>): Promise<T> | undefined {
    const own = this.#jobs.get(address) ?? [];
    if (own.length >= PER_ADDRESS_MAX || this.#waiting >= (own.length > 0 ? CONGESTED : WAITING_MAX)) return undefined;
    return new Promise((resolve, reject) => {
      own.push(() => job().then(resolve, reject));
      this.#jobs.set(address, own);
      if (++this.#waiting === 1) void this.#run();
    });
  }

  async #run(): Promise<void> {
    // Iterating over a Map also visits re-inserted keys, so this loop runs until all jobs are done.
    for (const [address, jobs] of this.#jobs) {
      await jobs[0]?.();
      jobs.shift();
      this.#waiting--;
      this.#jobs.delete(address);
      if (jobs.length > 0) this.#jobs.set(address, jobs);
    }
  }
}
