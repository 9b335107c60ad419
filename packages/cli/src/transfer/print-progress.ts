import { escapeName } from '../output/format-value.ts';
import type { Output } from '../output/output.ts';
import { countOf } from '../output/stat.ts';

const PROGRESS_INTERVAL_MS = 2_000;
const EXAMPLES_MAX = 3;
const CHUNK_CHARS = 65_536;

/** Returns a function that prints `describe(count)` as a note, at most every two seconds. */
export function progress(output: Output, describe: (count: number) => string): (count: number) => void {
  let dueMs = performance.now() + PROGRESS_INTERVAL_MS;
  return (count) => {
    if (performance.now() < dueMs) return;
    dueMs = performance.now() + PROGRESS_INTERVAL_MS;
    output.note(output.style.quiet(describe(count)));
  };
}

/** Counts paths, and keeps the first few for a message. */
export class Examples {
  count = 0;
  readonly #paths: string[] = [];

  add(path: string): void {
    if (++this.count <= EXAMPLES_MAX) this.#paths.push(path);
  }

  /** Such as `5 znodes (/a, /b, /c, ...)`. */
  describe(noun: string): string {
    const more = this.count > EXAMPLES_MAX ? ', ...' : '';
    return `${countOf(this.count, noun)} (${this.#paths.join(', ')}${more})`;
  }
}

/** Prints notes to standard error. With `--json` they belong in the result instead. */
export function showNotes(output: Output, notes: readonly string[]): void {
  for (const note of notes) output.note(`${output.style.warn('note')}  ${escapeName(note)}`);
}

/** Joins the pieces of some lines, so that a million of them do not cost a million system calls. */
export function* inChunks(pieces: Iterable<string>): Generator<string> {
  let chunk = '';
  for (const piece of pieces) {
    if (chunk.length >= CHUNK_CHARS) {
      yield chunk;
      chunk = '';
    }
    chunk += piece;
  }
  // Node.js ignores a short write to a redirected standard output. Writing the final newline on its
  // own turns a disk that fills up during the last chunk into an error.
  if (chunk !== '') yield* [chunk.slice(0, -1), chunk.slice(-1)];
}

/** Prints a text of any length, no faster than it is read. */
export async function printAll(output: Output, pieces: Iterable<string>, signal: AbortSignal): Promise<void> {
  for (const chunk of inChunks(pieces)) {
    signal.throwIfAborted();
    output.raw(chunk);
    await output.drained(signal);
  }
}
