/** A result, and for how long it is returned without a new computation. */
export interface Computed<T> {
  readonly value: T;
  readonly reuseMs: number;
}

/**
 * The result of a computation that may be slow or hang. It runs only on demand and one at a time,
 * and each reader chooses how long to wait for it.
 */
export class LatestResult<T> {
  readonly #compute: () => Promise<Computed<T> | undefined>;
  #last: (Computed<T> & { readonly atMs: number }) | undefined;
  #running: Promise<void> | undefined;
  /** Not reactions to `#running`, which would accumulate while it hangs. */
  readonly #waiters = new Set<() => void>();

  /** @param compute - Resolves with undefined if there is no result. It must not reject. */
  constructor(compute: () => Promise<Computed<T> | undefined>) {
    this.#compute = compute;
  }

  /** If the computation takes over `waitMs`, returns the previous result up to `ageMsMax` old. */
  async read(waitMs: number, ageMsMax: number): Promise<T | undefined> {
    const ageMs = (): number => performance.now() - (this.#last?.atMs ?? -Infinity);
    if (ageMs() < (this.#last?.reuseMs ?? 0)) return this.#last?.value;
    this.#running ??= this.#run();
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        this.#waiters.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, waitMs);
      this.#waiters.add(wake);
    });
    return ageMs() <= ageMsMax ? this.#last?.value : undefined;
  }

  async #run(): Promise<void> {
    const result = await this.#compute();
    this.#last = result && { ...result, atMs: performance.now() };
    this.#running = undefined;
    for (const wake of this.#waiters) wake();
  }
}
