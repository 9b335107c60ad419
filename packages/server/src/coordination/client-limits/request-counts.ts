const WINDOW_MS = 5_000;

/** The requests of one owner. Counting needs no timer, and reads no clock. */
export class RequestCounts {
  requests = 0;
  failures = 0;
  /** The counts at the start of the previous window, and of the current one. */
  #older = { requests: 0, failures: 0 };
  #newer = this.#older;
  #windowEndMs = -Infinity;

  /** @param atMs - A recent reading of `performance.now()`, such as the request's arrival. */
  add(isFailure: boolean, atMs: number): void {
    if (atMs >= this.#windowEndMs) this.#startWindow(atMs);
    this.requests += 1;
    if (isFailure) this.failures += 1;
  }

  /** The totals, and the averages since the start of the previous window. */
  read(nowMs: number): Record<'requests' | 'failures' | 'requestsPerSecond' | 'failuresPerSecond', number> {
    if (nowMs >= this.#windowEndMs) this.#startWindow(nowMs);
    const { requests, failures } = this;
    const seconds = (nowMs - this.#windowEndMs + 2 * WINDOW_MS) / 1_000;
    const requestsPerSecond = (requests - this.#older.requests) / seconds;
    return { requests, failures, requestsPerSecond, failuresPerSecond: (failures - this.#older.failures) / seconds };
  }

  #startWindow(nowMs: number): void {
    const current = { requests: this.requests, failures: this.failures };
    this.#older = nowMs < this.#windowEndMs + WINDOW_MS ? this.#newer : current;
    this.#newer = current;
    this.#windowEndMs = (Math.floor(nowMs / WINDOW_MS) + 1) * WINDOW_MS;
  }
}
