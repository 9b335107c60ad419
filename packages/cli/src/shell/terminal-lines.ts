import { createInterface, type Interface } from 'node:readline';
import { Writable } from 'node:stream';
import { forgetRows, type LineEditor } from './output-above-prompt.ts';
import type { Completion } from './complete.ts';
import { HISTORY_LINES_MAX } from './history-file.ts';

/** Options of {@link TerminalLines}. */
export interface TerminalOptions {
  readonly input: NodeJS.ReadableStream;
  readonly screen: NodeJS.WritableStream;
  /** Earlier lines, oldest first. */
  readonly history: readonly string[];
  readonly complete: (line: string) => Promise<Completion>;
  /** Called on Ctrl-C while a command is running, rather than at the prompt. */
  readonly onInterrupt: () => void;
}

/**
 * Reads lines from a terminal, with editing, completion and history. Input typed while a command is
 * running is buffered and not echoed, so that it does not mix with the command's output. It appears
 * at the following prompts, one line per prompt.
 */
export class TerminalLines {
  readonly #screen: NodeJS.WritableStream;
  readonly #editor: Interface;
  readonly #echo: Echo;
  readonly #ahead: string[] = [];
  #waiting: ((line: string | undefined) => void) | undefined;
  #onDiscard: (() => string) | undefined;
  #isClosed = false;

  constructor({ input, screen, history, complete, onInterrupt }: TerminalOptions) {
    this.#screen = screen;
    this.#echo = new Echo(screen);
    this.#editor = createInterface({
      input,
      output: this.#echo,
      terminal: true,
      history: [...history].reverse(),
      historySize: HISTORY_LINES_MAX,
      removeHistoryDuplicates: true,
      completer: (line: string, done: (error: null, completion: Completion) => void) =>
        void complete(line).then((completion) => done(null, completion)),
    });
    this.#editor.on('line', (line) => {
      if (this.#waiting) this.#settle(line);
      else this.#ahead.push(line);
    });
    const end = (): void => {
      this.#isClosed = true;
      this.#settle(undefined);
    };
    this.#editor.on('close', end);
    // A closed terminal fails with EIO, and the shell must still release its locks. The editor
    // emits the input's errors again, but only until it is closed, so both need a listener.
    this.#editor.on('error', end);
    input.on('error', end);
    this.#editor.on('SIGINT', () => {
      this.discardTypedAhead();
      if (this.#waiting && this.#onDiscard) this.#editor.setPrompt(this.#onDiscard());
      if (this.#waiting) this.#screen.write('^C\n');
      else onInterrupt();
      this.#clear();
    });
  }

  /** The line editor while it is prompting, otherwise undefined. */
  get editor(): LineEditor | undefined {
    return this.#waiting && this.#editor;
  }

  /**
   * Prompts for a line. Resolves with undefined after Ctrl-D or `close`. The cursor must be at the
   * start of a row.
   *
   * @param onDiscard - Called on Ctrl-C at this prompt. Returns the prompt to show instead.
   */
  next(prompt: string, onDiscard?: () => string): Promise<string | undefined> {
    const typed = this.#ahead.shift();
    if (typed !== undefined) {
      this.#screen.write(`${prompt}${typed}\n`);
      return Promise.resolve(typed);
    }
    if (this.#isClosed) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      this.#waiting = resolve;
      this.#onDiscard = onDiscard;
      this.#echo.isOn = true;
      this.#editor.setPrompt(prompt);
      forgetRows(this.#editor);
      this.#editor.prompt(true);
    });
  }

  /** Reads a line that is typed after the question appears. Undefined after Ctrl-C or Ctrl-D. */
  ask(question: string): Promise<string | undefined> {
    this.discardTypedAhead();
    this.#clear();
    return this.next(question, () => {
      this.#screen.write('^C\n');
      this.#settle(undefined);
      return '';
    });
  }

  discardTypedAhead(): void {
    this.#ahead.length = 0;
  }

  close(): void {
    this.#editor.close();
  }

  #settle(line: string | undefined): void {
    const resolve = this.#waiting;
    this.#waiting = undefined;
    this.#echo.isOn = false;
    resolve?.(line);
  }

  /** Discards the current input, as shells do on Ctrl-C. */
  #clear(): void {
    this.#echo.isOn = false;
    this.#editor.write(null as unknown as string, { ctrl: true, name: 'e' });
    this.#editor.write(null as unknown as string, { ctrl: true, name: 'u' });
    if (!this.#waiting) return;
    this.#echo.isOn = true;
    forgetRows(this.#editor);
    this.#editor.prompt();
  }
}

/** The line editor's output stream. It forwards to the screen only while `isOn` is true. */
class Echo extends Writable {
  readonly isTTY = true;
  isOn = false;
  readonly #screen: NodeJS.WritableStream & { readonly columns?: number };

  constructor(screen: NodeJS.WritableStream) {
    super({ decodeStrings: false });
    this.#screen = screen;
    screen.on('resize', () => this.emit('resize'));
  }

  get columns(): number | undefined {
    return this.#screen.columns;
  }

  override _write(chunk: Uint8Array | string, _encoding: BufferEncoding, done: () => void): void {
    if (this.isOn) this.#screen.write(chunk);
    done();
  }
}
