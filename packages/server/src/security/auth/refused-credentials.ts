const MINUTE_MS = 60_000;
const MINUTES = 10;

/** The invalid bearer tokens and client certificates of the last minutes, for `zkl status`. */
export class RefusedCredentials {
  /** Oldest first. */
  readonly #minutes: { readonly startMs: number; count: number }[] = [];
  #last = { address: '', atMs: 0 };

  add(address: string): void {
    const atMs = performance.now();
    this.#last = { address, atMs };
    const current = this.#minutes.at(-1);
    if (current !== undefined && atMs - current.startMs < MINUTE_MS) current.count++;
    else if (this.#minutes.push({ startMs: atMs, count: 1 }) > MINUTES) this.#minutes.shift();
  }

  /** `RefusedCredentials` in the proto. Undefined if there were none. */
  get recent(): { count: number; lastAddress: string; lastAgoMs: number } | undefined {
    const nowMs = performance.now();
    const count = this.#minutes
      .filter(({ startMs }) => nowMs - startMs < MINUTES * MINUTE_MS)
      .reduce((sum, minute) => sum + minute.count, 0);
    return count === 0 ? undefined : { count, lastAddress: this.#last.address, lastAgoMs: nowMs - this.#last.atMs };
  }
}
