import { type TextLine, textLines } from '../input/text-lines.js';

/** Reads the lines of a file or pipe on demand, so that a long file is never fully in memory. */
export class PipedLines {
  readonly #input: NodeJS.ReadableStream;
  readonly #lines: AsyncGenerator<TextLine, void>;
  #isClosed = false;

  constructor(input: NodeJS.ReadableStream) {
    this.#input = input;
    this.#lines = textLines(input as AsyncIterable<Uint8Array>);
  }

  /** The next line; undefined when there is none, or after `close`. */
  async next(): Promise<TextLine | undefined> {
    try {
      const { value } = await this.#lines.next();
      return value ?? undefined;
    } catch (error) {
      if (this.#isClosed) return undefined;
      throw error;
    }
  }

  close(): void {
    this.#isClosed = true;
    (this.#input as { destroy?: () => void }).destroy?.();
  }
}
