import { Writable } from 'node:stream';
import { clearScreenDown, cursorTo, moveCursor, type Interface } from 'node:readline';
import type { Interface as PromisesInterface } from 'node:readline/promises';
import { columnsOf } from '../output/output.ts';

/** The part of a readline interface that is needed to redraw its line. */
export type LineEditor = Pick<Interface | PromisesInterface, 'getCursorPos' | 'prompt'>;

/**
 * A stream for background output. While the user is typing, it erases the prompt and the input,
 * writes the text, and redraws them below it with the cursor in the same position. It adds a
 * missing final newline, so that the prompt starts on its own line. At other times it passes text
 * through.
 */
export class AbovePrompt extends Writable {
  readonly #screen: NodeJS.WritableStream;
  readonly #editor: () => LineEditor | undefined;

  /** @param editor - The line editor while it waits for a line, else undefined. */
  constructor(screen: NodeJS.WritableStream, editor: () => LineEditor | undefined) {
    super({ decodeStrings: false });
    this.#screen = screen;
    this.#editor = editor;
  }

  get columns(): number | undefined {
    return columnsOf(this.#screen);
  }

  override _write(chunk: Uint8Array | string, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    const editor = this.#editor();
    if (editor === undefined) this.#screen.write(chunk);
    else {
      // A long input wraps over several rows, so move up to the first of them.
      moveCursor(this.#screen, 0, -editor.getCursorPos().rows);
      cursorTo(this.#screen, 0);
      clearScreenDown(this.#screen);
      this.#screen.write(chunk);
      if (!Buffer.from(chunk).toString().endsWith('\n')) this.#screen.write('\n');
      forgetRows(editor);
      editor.prompt(true);
    }
    done();
  }
}

/**
 * Before redrawing, readline moves the cursor up by the number of rows that it drew last. Those
 * rows have been erased and the cursor is already at their start, so reset that count.
 */
export function forgetRows(editor: LineEditor): void {
  (editor as { prevRows?: number }).prevRows = 0;
}
