import { CommandError } from '../output/explain-error.ts';
import type { Style } from '../output/style.ts';

/** Prints the demo's numbered steps, each followed by its checks. */
export class Narrator {
  readonly #style: Style;
  readonly #start = performance.now();
  #step = 0;
  #checks = 0;

  constructor(style: Style) {
    this.#style = style;
  }

  /** The number of checks that have passed. */
  get checks(): number {
    return this.#checks;
  }

  /** Prints the heading of the next step. */
  step(title: string, words: string): void {
    this.#step += 1;
    const at = `${((performance.now() - this.#start) / 1000).toFixed(1)} s`;
    process.stdout.write(`\n${this.#style.strong(`${this.#step}. ${title}`)}  ${this.#style.quiet(at)}\n   ${words}\n`);
  }

  /** Prints text, indented under the current step. */
  show(text: string): void {
    process.stdout.write(`${text.replace(/^/gm, '   ')}\n`);
  }

  /** Prints a claim, and stops the demo if it is false. @throws CommandError CHECK_FAILED */
  check(claim: string, holds: boolean, found?: string | number): void {
    if (!holds) this.fail(claim, `this does not hold: ${claim}${found === undefined ? '' : `; found: ${found}`}`);
    this.#checks += 1;
    process.stdout.write(`   ${this.#style.good('✓')} ${claim}\n`);
  }

  /** Prints a false claim, and stops the demo. @throws CommandError CHECK_FAILED */
  fail(claim: string, happened: string): never {
    process.stdout.write(`   ${this.#style.bad('FAILED')} ${claim}\n`);
    throw new CommandError('CHECK_FAILED', happened);
  }
}
