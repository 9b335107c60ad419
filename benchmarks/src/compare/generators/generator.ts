import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { endProcess, lastLines, startProcess } from '../systems/process.ts';
import type { Launch } from '../systems/system.ts';

/** One line of a generator's output: the event's name and its fields. */
export type GeneratorEvent = { readonly event: string } & Readonly<Record<string, number | string>>;

/** Arguments of a generator, as `key=value`. */
export type GeneratorArgs = Readonly<Record<string, string | number>>;

const EVENT_TIMEOUT_MS = 600_000;

/** A load generator process, which prints its measurements as one JSON object per line. */
export class Generator implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #logFile: string;
  readonly #events: GeneratorEvent[] = [];
  readonly #seen: GeneratorEvent[] = [];
  #wake: (() => void) | undefined;
  #ended = false;

  private constructor(child: ChildProcess, logFile: string) {
    this.#child = child;
    this.#logFile = logFile;
    if (child.stdout === null) throw new Error('standard output must be a pipe');
    // If the process has exited, `next` reports that with its last output.
    child.stdin?.on('error', () => undefined);
    const lines = createInterface({ input: child.stdout });
    lines.on('line', (line) => {
      const event = JSON.parse(line) as GeneratorEvent;
      this.#events.push(event);
      this.#seen.push(event);
      this.#wake?.();
    });
    lines.on('close', () => {
      this.#ended = true;
      this.#wake?.();
    });
  }

  static start(launch: Launch, args: GeneratorArgs, logFile: string): Generator {
    const child = startProcess({ ...launch, args: [...launch.args, ...wordsOf(args)] }, logFile, 'pipe');
    return new Generator(child, logFile);
  }

  /** Sends arguments as one line, to a generator that reads its standard input. */
  send(args: GeneratorArgs): void {
    this.#child.stdin?.write(`${wordsOf(args).join(' ')}\n`);
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** All events of one kind so far. */
  all(event: string): readonly GeneratorEvent[] {
    return this.#seen.filter((each) => each.event === event);
  }

  /**
   * The next event of this kind; earlier events of other kinds are skipped.
   *
   * @throws Error when the generator ends without it.
   */
  async next(event: string, timeoutMs = EVENT_TIMEOUT_MS): Promise<GeneratorEvent> {
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      const found = this.#events.shift();
      if (found?.event === event) return found;
      if (found !== undefined) continue;
      if (this.#ended) throw new Error(`the generator ended before "${event}": ${await lastLines(this.#logFile)}`);
      const leftMs = deadline - performance.now();
      if (leftMs <= 0) throw new Error(`the generator did not report "${event}" within ${timeoutMs} ms`);
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, leftMs);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
      this.#wake = undefined;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await endProcess(this.#child);
  }
}

function wordsOf(args: GeneratorArgs): string[] {
  return Object.entries(args).map(([key, value]) => `${key}=${value}`);
}
