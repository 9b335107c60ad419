import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { freshProgram } from '@zkl/dev-tools/fresh-program';

/** One line of a program's output: a JSON object whose field `event` gives its kind. */
export type Line = Readonly<Record<string, unknown>>;

/** A child process that is killed when it is disposed. */
export interface RunningProgram extends AsyncDisposable {
  /** The program's output lines so far. */
  readonly lines: readonly Line[];
  /**
   * Waits for the first line with this event, past or future. Rejects if the program exits first.
   */
  line(event: string): Promise<Line>;
  /** Writes a line to the program's stdin. */
  say(text: string): void;
  signal(name: NodeJS.Signals): void;
}

/** Starts a program of `programs/` from a bundle, which loads much faster than the sources. */
export async function startProgram(file: string, words: readonly string[]): Promise<RunningProgram> {
  const program = fileURLToPath(await freshProgram(`tests/sdk/programs/${file}`));
  const child = spawn(process.execPath, [program, ...words], {
    cwd: fileURLToPath(new URL('../..', import.meta.url)),
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  let stderr = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  child.stdin.on('error', () => undefined);
  const lines: Line[] = [];
  const reader = createInterface({ input: child.stdout });
  reader.on('line', (line) => lines.push(JSON.parse(line) as Line));
  let hasEnded = false;
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve())).then(() => {
    hasEnded = true;
  });
  return {
    lines,
    line: async (event) => {
      for (;;) {
        const found = lines.find((line) => line.event === event);
        if (found !== undefined) return found;
        if (hasEnded) throw new Error(`${file} has ended:\n${JSON.stringify(lines)}\n${stderr}`);
        await Promise.race([once(reader, 'line'), ended]);
      }
    },
    say: (text) => void child.stdin.write(`${text}\n`),
    signal: (name) => void child.kill(name),
    [Symbol.asyncDispose]: async () => {
      child.kill('SIGKILL');
      await ended;
    },
  };
}
