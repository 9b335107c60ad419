import { CommandError } from '../output/explain-error.js';
import type { Style } from '../output/style.js';

/** Prints the demo's numbered steps, each followed by its checks. */
export class Narrator {
  readonly #write: (text: string) => void;
  readonly #style: Style;
  readonly #start = performance.now();
  #step = 0;
  #checks = 0;

  constructor(style: Style, write: (text: string) => void) {
    this.#style = style;
    this.#write = write;
  }

  /** The number of checks that have passed. */
  get checks(): number {
    return this.#checks;
  }

  /** Prints the heading of the next step. */
  step(title: string, words: string): void {
    this.#step += 1;
    const at = `${((performance.now() - this.#start) / 1000).toFixed(1)} s`;
    this.#write(`\n${this.#style.strong(`${this.#step}. ${title}`)}  ${this.#style.quiet(at)}\n   ${words}\n`);
  }

  /** Prints text, indented under the current step. */
  show(text: string): void {
    this.#write(`${text.replace(/^/gm, '   ')}\n`);
  }

  /** Prints a claim, and stops the demo if it is false. @throws CommandError CHECK_FAILED */
  check(claim: string, holds: boolean, found?: string | number): void {
    if (!holds) this.fail(claim, `this does not hold: ${claim}${found === undefined ? '' : `; found: ${found}`}`);
    this.#checks += 1;
    this.#write(`   ${this.#style.good('✓')} ${claim}\n`);
  }

  /** Prints a false claim, and stops the demo. @throws CommandError CHECK_FAILED */
  fail(claim: string, happened: string): never {
    this.#write(`   ${this.#style.bad('FAILED')} ${claim}\n`);
    throw new CommandError('CHECK_FAILED', happened);
  }
}
