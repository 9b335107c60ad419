import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/**
 * Counts the outcomes of a crash or corruption sweep. With `ZKL_CRASH=all` they go to `reports/`.
 */
export class Tally {
  readonly #name: string;
  readonly #counts = new Map<string, number>();

  constructor(name: string) {
    this.#name = name;
  }

  add(what: string, outcome: string): void {
    const key = `${what}: ${outcome}`;
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1);
  }

  /** Returns the number of results for `what`, or only of those with the given outcome. */
  of(what: string, outcome?: string): number {
    if (outcome !== undefined) return this.#counts.get(`${what}: ${outcome}`) ?? 0;
    return [...this.#counts].reduce((sum, [key, count]) => (key.startsWith(`${what}: `) ? sum + count : sum), 0);
  }

  write(): void {
    if (process.env['ZKL_CRASH'] !== 'all') return;
    const directory = fileURLToPath(new URL('../../../../reports', import.meta.url));
    mkdirSync(directory, { recursive: true });
    writeFileSync(
      `${directory}/${this.#name}.json`,
      `${JSON.stringify(Object.fromEntries(this.#counts), undefined, 2)}\n`,
    );
  }
}
