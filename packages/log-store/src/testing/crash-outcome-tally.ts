/** Counts the outcomes of a crash or corruption sweep. */
export class Tally {
  readonly #counts = new Map<string, number>();

  add(what: string, outcome: string): void {
    const key = `${what}: ${outcome}`;
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1);
  }

  /** Returns the number of results for `what`, or only of those with the given outcome. */
  of(what: string, outcome?: string): number {
    if (outcome !== undefined) return this.#counts.get(`${what}: ${outcome}`) ?? 0;
    return [...this.#counts].reduce((sum, [key, count]) => (key.startsWith(`${what}: `) ? sum + count : sum), 0);
  }
}
