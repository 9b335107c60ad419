import { once } from 'node:events';
import type { Writable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { createStyle, type Style } from './style.ts';
import { fitLines } from './wrap.ts';
import { jsonText } from './format-value.ts';

/**
 * A value in JSON output. zxids are `0x...` strings, because JSON numbers are exact only to 2^53.
 */
export type JsonValue =
  | string
  | number
  | boolean
  | null
  | readonly JsonValue[]
  | { readonly [key: string]: JsonValue | undefined };
export type JsonObject = Readonly<Record<string, JsonValue | undefined>>;

/** The streams for results and for errors. */
export interface OutputStreams {
  readonly out: NodeJS.WritableStream;
  readonly error: NodeJS.WritableStream;
}

/**
 * All output of commands goes through this class. It prints text, or with `--json` one object per
 * line, and then writes nothing else to standard output. On a terminal, text is wrapped between
 * words.
 */
export class Output {
  readonly json: boolean;
  /** Whether text for people may have colours. */
  readonly colors: boolean;
  readonly style: Style;
  readonly #streams: OutputStreams;
  #isInLine = false;
  #isQuiet = false;

  constructor(options: { readonly json: boolean; readonly colors: boolean; readonly streams: OutputStreams }) {
    this.json = options.json;
    this.colors = options.colors;
    this.style = createStyle(options.colors && !options.json);
    this.#streams = options.streams;
  }

  /** Returns an output to the same streams, in JSON or text mode. */
  withJson(json: boolean): Output {
    return json === this.json ? this : new Output({ json, colors: this.colors, streams: this.#streams });
  }

  /** Returns an output in the same mode, to other streams. */
  to(streams: OutputStreams): Output {
    return new Output({ json: this.json, colors: this.colors, streams });
  }

  /** Returns an output that omits notes, and events in text mode. It prints results and errors. */
  quiet(): Output {
    const output = this.to(this.#streams);
    output.#isQuiet = true;
    return output;
  }

  /** Prints one result. `text` is called only in text mode. */
  answer(object: JsonObject, text: () => string): void {
    this.verbatim(object, () => fitLines(text(), this.columns));
  }

  /** Like `answer`, but never wraps the text. For results with lines that the user will copy. */
  verbatim(object: JsonObject, text: () => string): void {
    this.#streams.out.write(this.json ? `${jsonText({ ok: true, ...object })}\n` : `${text()}\n`);
  }

  /**
   * Prints an event while standard output belongs to a user's command: as text to standard error.
   * With `--json` it is a normal result, because the command's output goes to standard error then.
   */
  event(object: JsonObject, text: () => string): void {
    if (this.json) this.answer(object, text);
    else this.note(text());
  }

  /**
   * Prints an error: as text to standard error, or with `--json` to standard output as an object
   * with `"ok": false`.
   */
  error(object: JsonObject, text: () => string): void {
    if (this.json) this.#streams.out.write(`${jsonText({ ok: false, ...object })}\n`);
    else this.#toStandardError(text());
  }

  /** Prints a progress message or hint to standard error. Suppressed with `--json`. */
  note(text: string): void {
    if (!this.json && !this.#isQuiet) this.#toStandardError(text);
  }

  /** Like `note`, but only if standard error is a terminal, so that logs get nothing. */
  noteOnTerminal(text: string): void {
    if (this.hasNotesOnTerminal) this.note(text);
  }

  /** Whether `noteOnTerminal` prints anything. */
  get hasNotesOnTerminal(): boolean {
    return !this.json && !this.#isQuiet && (this.#streams.error as Partial<NodeJS.WriteStream>).isTTY === true;
  }

  #toStandardError(text: string): void {
    this.#streams.error.write(`${fitLines(text, columnsOf(this.#streams.error))}\n`);
  }

  /** Whether results go to a terminal, rather than to a file or pipe. */
  get isTerminal(): boolean {
    return (this.#streams.out as Partial<NodeJS.WriteStream>).isTTY === true;
  }

  /** The width of the terminal; undefined if it is unknown, or the output is not a terminal. */
  get columns(): number | undefined {
    return columnsOf(this.#streams.out);
  }

  /** Writes text or bytes unchanged, in either mode. */
  raw(data: Uint8Array | string): void {
    this.#streams.out.write(data);
    if (data.length > 0) this.#isInLine = data.at(-1) !== '\n' && data.at(-1) !== 10;
  }

  /** Waits until standard output can take more, and lets signals and write errors be handled. */
  async drained(signal: AbortSignal): Promise<void> {
    const { out } = this.#streams;
    if ((out as Partial<Writable>).writableNeedDrain) await once(out, 'drain', { signal });
    await setImmediate();
  }

  /** Terminates a partial line left by `raw`, which the next prompt would otherwise overwrite. */
  endLine(): void {
    if (this.#isInLine) this.raw('\n');
  }
}

/** The width of a terminal; undefined if it is unknown, or the stream is not a terminal. */
export function columnsOf(stream: NodeJS.WritableStream): number | undefined {
  return (stream as Partial<NodeJS.WriteStream>).columns || undefined;
}
