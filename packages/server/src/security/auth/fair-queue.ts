const WAITING_MAX = 4_096;
/** Above this only addresses get a place that have none. */
const CROWDED = 2_048;
const PER_ADDRESS_MAX = 512;

/** Runs one job at a time. Addresses take turns, so that a flood from one holds up no other. */
export class FairQueue {
  /** In the order of their turns. A job stays in its list until it has ended. */
  readonly #jobs = new Map<string, (() => Promise<void>)[]>();
  #waiting = 0;

  /** Undefined when there is no place for the job. */
  add<T>(address: string, job: () => Promise<T>): Promise<T> | undefined {
    const own = this.#jobs.get(address) ?? [];
    if (own.length >= PER_ADDRESS_MAX || this.#waiting >= (own.length > 0 ? CROWDED : WAITING_MAX)) return undefined;
    return new Promise((resolve, reject) => {
      own.push(() => job().then(resolve, reject));
      this.#jobs.set(address, own);
      if (++this.#waiting === 1) void this.#run();
    });
  }

  async #run(): Promise<void> {
    // The loop also visits an address that is put in again.
    for (const [address, jobs] of this.#jobs) {
      await jobs[0]?.();
      jobs.shift();
      this.#waiting--;
      this.#jobs.delete(address);
      if (jobs.length > 0) this.#jobs.set(address, jobs);
    }
  }
}
