/**
 * Limits a log message that would repeat every second: it is logged when its text changes, and
 * otherwise once a minute.
 */
export class LogThrottle {
  readonly #againMs: number;
  readonly #nowMs: () => number;
  #message: string | undefined;
  #loggedMs = 0;

  constructor(againMs = 60_000, nowMs: () => number = () => performance.now()) {
    this.#againMs = againMs;
    this.#nowMs = nowMs;
  }

  /** Whether to log this message now. A result of true counts as having logged it. */
  isDue(message: string): boolean {
    const nowMs = this.#nowMs();
    if (message === this.#message && nowMs - this.#loggedMs < this.#againMs) return false;
    this.#message = message;
    this.#loggedMs = nowMs;
    return true;
  }
}
