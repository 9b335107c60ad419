import { hasStrayQuote, type SplitLine, splitWords } from '../input/split-words.ts';
import { UsageError } from '../output/explain-error.ts';

/** Keeps an unclosed quote from holding an endless input in memory. */
const CHARACTERS_MAX = 64 << 20;

/** Collects the lines of one command, whose quoted values may contain line breaks. */
export class PendingCommand {
  #lines: string[] = [];
  #characters = 0;
  #open: SplitLine['open'];

  /** The quote that a later line has to close. */
  get open(): SplitLine['open'] {
    return this.#open;
  }

  /**
   * Returns the command if this line completes it.
   *
   * @throws UsageError if it is unclear where the command ends.
   */
  add(line: string): string | undefined {
    this.#open = splitWords((this.#open ?? '') + line).open;
    this.#lines.push(line);
    this.#characters += line.length + 1;
    if (this.#open === '\\') throw this.#refuse('the line ends with an unmatched \\');
    if (this.#open !== undefined) {
      if (this.#characters <= CHARACTERS_MAX) return undefined;
      throw this.#refuse(`a quote is not closed within ${CHARACTERS_MAX} characters`);
    }
    const command = this.#lines.join('\n');
    if (this.#lines.length > 1 && hasStrayQuote(command))
      throw this.#refuse('a quote that spans lines begins or ends inside a word');
    this.discard();
    return command;
  }

  /** Call this at the end of the input. @throws UsageError if a quote is open. */
  end(): void {
    if (this.#open !== undefined) throw this.#refuse(`the input ends with an unmatched ${this.#open}`);
  }

  discard(): void {
    this.#lines = [];
    this.#characters = 0;
    this.#open = undefined;
  }

  #refuse(problem: string): UsageError {
    this.discard();
    return new UsageError(problem, 'Close the quote, or escape the character with a backslash.');
  }
}
