/** What is found again each second is told when it changes, and then seldom. */
export class LogThrottle {
  readonly #againMs: number;
  readonly #nowMs: () => number;
  #words: string | undefined;
  #toldMs = 0;

  constructor(againMs = 60_000, nowMs: () => number = () => performance.now()) {
    this.#againMs = againMs;
    this.#nowMs = nowMs;
  }

  /** Whether these words are to be told now: then they count as told. */
  isDue(words: string): boolean {
    const nowMs = this.#nowMs();
    if (words === this.#words && nowMs - this.#toldMs < this.#againMs) return false;
    this.#words = words;
    this.#toldMs = nowMs;
    return true;
  }
}
