import type { CommandSpec } from '../framework/command.ts';
import { withoutSpelling } from '../framework/hints/format-suggested-command.ts';
import type { Connection, Context, ShellControl, WorkingDirectory } from '../framework/context.ts';
import { requireDashes } from '../framework/arguments/require-double-dash.ts';
import { type Invocation, parseInvocation } from '../framework/arguments/parse-invocation.ts';
import { requireText, textLines } from '../input/text-lines.ts';
import { escapeName } from '../output/format-value.ts';
import { EXIT_FAILED, EXIT_INTERRUPTED, EXIT_OK, EXIT_UNKNOWN, UsageError } from '../output/explain-error.ts';
import type { Output } from '../output/output.ts';
import { AbovePrompt } from './output-above-prompt.ts';
import { complete } from './complete.ts';
import { appendHistory, HISTORY_LINES_MAX, loadHistory } from './history-file.ts';
import { BackgroundJobs } from '../framework/background-jobs.ts';
import { PendingCommand } from './multiline-command.ts';
import { isUp } from './is-server-up.ts';
import { runCommand } from './run-invocation.ts';
import { showError } from '../output/show-error.ts';
import { refuseUnquotedJson, splitWords } from '../input/split-words.ts';
import { TerminalLines } from './terminal-lines.ts';

/** Options of {@link runShell}. */
export interface ShellOptions {
  readonly table: readonly CommandSpec[];
  readonly connection: Connection;
  readonly output: Output;
  readonly version: string;
  readonly input: NodeJS.ReadStream;
  readonly screen: NodeJS.WritableStream;
  /**
   * Whether input and output are a terminal. Enables the prompt, editing, completion and history.
   */
  readonly interactive: boolean;
  readonly historyFile: string;
  /** Aborts the current command and closes the shell. */
  readonly signal: AbortSignal;
}

/**
 * The `zkl` shell. It runs one command at a time until `exit` or the end of input, and keeps a
 * connection, a session and background jobs between commands. Ctrl-C aborts the current command or
 * clears the line. Without a terminal it prints only the results.
 *
 * @returns 0 for an interactive shell. A script stops at its first failure, and returns 3 if the
 *   outcome of a write is unknown, 130 if it was interrupted, and otherwise 1.
 */
export async function runShell(options: ShellOptions): Promise<number> {
  return new Shell(options, options.interactive ? await loadHistory(options.historyFile) : []).run();
}

/** The exit codes of commands, most severe first. */
const gravest = [EXIT_UNKNOWN, EXIT_INTERRUPTED, EXIT_FAILED];

class Shell {
  readonly #options: ShellOptions;
  readonly #lines: string[];
  readonly #typed: TerminalLines | undefined;
  readonly #jobs: BackgroundJobs;
  readonly #codes = new Set<number>();
  readonly #directory: WorkingDirectory = { current: '/', previous: undefined };
  #abort: AbortController | undefined;
  #pinned: number | undefined;
  #leaving = false;

  constructor(options: ShellOptions, lines: string[]) {
    this.#options = options;
    this.#lines = lines;
    this.#pinned = options.connection.settings.server;
    const { input, screen, interactive, output, table, connection } = options;
    if (interactive) {
      this.#typed = new TerminalLines({
        input,
        screen,
        history: lines,
        complete: (line) =>
          complete(table, line, { client: () => connection.client(), directory: this.#directory.current }),
        onInterrupt: () => this.#interrupt(),
      });
    }
    const above = new AbovePrompt(screen, () => this.#typed?.editor);
    const aside = interactive ? output.to({ out: above, error: above }) : output;
    this.#jobs = new BackgroundJobs(aside, (code) => this.#note(code));
  }

  async run(): Promise<number> {
    const { interactive, output, signal } = this.#options;
    const end = (): void => this.#end();
    signal.addEventListener('abort', end, { once: true });
    if (signal.aborted) end();
    if (interactive) output.note(output.style.quiet('help lists the commands, Tab completes, exit quits'));
    await (this.#typed ? this.#runTyped(this.#typed) : this.#runPiped());
    signal.removeEventListener('abort', end);
    this.#close();
    await this.#jobs.stop();
    return interactive ? EXIT_OK : (gravest.find((code) => this.#codes.has(code)) ?? EXIT_OK);
  }

  async #runTyped(typed: TerminalLines): Promise<void> {
    const pending = new PendingCommand();
    const discard = (): string => {
      pending.discard();
      return this.#promptText();
    };
    while (!this.#leaving) {
      const prompt = pending.open ? `(close ${pending.open} or press Ctrl-C)> ` : this.#promptText();
      const line = await typed.next(prompt, discard);
      try {
        if (line === undefined) {
          // Ctrl-D leaves the cursor after the prompt, so finish that line.
          this.#options.screen.write('\n');
          this.#leaving = true;
          return pending.end();
        }
        const command = pending.add(line);
        if (command !== undefined) await this.#runLine(command);
      } catch (error) {
        // The remaining lines of a paste may be part of a value.
        typed.discardTypedAhead();
        this.#fail(error);
      }
    }
  }

  /** Stops at the first failure, also that of a job, because later lines may depend on it. */
  async #runPiped(): Promise<void> {
    const pending = new PendingCommand();
    let firstLine = 1;
    try {
      for await (const line of textLines(this.#options.input)) {
        if (this.#leaving || this.#hasStopped(`before line ${firstLine}`)) return;
        const command = pending.add(requireText(line));
        if (command === undefined) continue;
        await this.#runLine(command);
        if (this.#hasStopped(`at line ${firstLine}`) || this.#leaving) return;
        firstLine = line.number + 1;
      }
      pending.end();
    } catch (error) {
      // An interruption destroys the input, which fails the pending read.
      if (this.#leaving) return;
      if (!(error instanceof UsageError)) throw error;
      this.#fail(new UsageError(`${error.message}, so nothing from line ${firstLine} on was run`, error.hint));
    }
  }

  #hasStopped(where: string): boolean {
    if (this.#codes.size > 0) this.#options.output.note(`the script has stopped ${where}`);
    return this.#codes.size > 0;
  }

  #fail(error: unknown): void {
    this.#note(showError(this.#options.output, error, { isWrite: false }));
  }

  async #runLine(line: string): Promise<void> {
    const { words } = splitWords(line);
    if (words.length === 0) return;
    await this.#remember(line.trim());
    this.#abort = new AbortController();
    const texts = withoutSpelling(
      words.map(({ text }) => text),
      this.#options.connection.settings,
    );
    const code = await this.#runWords(line, texts, this.#abort.signal);
    this.#abort = undefined;
    this.#note(code);
  }

  async #runWords(line: string, words: readonly string[], signal: AbortSignal): Promise<number> {
    const { table, version, interactive } = this.#options;
    let { output } = this.#options;
    try {
      refuseUnquotedJson(line);
      requireDashes(table, words);
      const parsed = parseInvocation(table, words, { where: 'shell', version, colors: output.colors });
      if ('printed' in parsed) {
        output.raw(parsed.printed);
        return EXIT_OK;
      }
      output = output.withJson(output.json || parsed.globals.json === true);
      return await this.#runInvocation(parsed, output, signal);
    } catch (error) {
      return showError(output, error, { isWrite: false });
    } finally {
      if (interactive) output.endLine();
    }
  }

  async #runInvocation({ spec, args, options, globals }: Invocation, output: Output, signal: AbortSignal) {
    if (!spec) throw new UsageError('there is no command on this line', 'See `help`.');
    const isOfCluster = spec.name.startsWith('cluster ') || spec.name === 'kill';
    // `connect` pins the whole shell, so it ignores a per-command `--server`.
    const server = spec.name === 'connect' ? undefined : globals.server;
    if (server === undefined && !isOfCluster && spec.name !== 'connect') await this.#leaveDeadServer(output, signal);
    const connection = server === undefined ? this.#options.connection : this.#options.connection.toServer(server);
    const context: Context = { connection, output, signal, timeoutMs: globals.timeout, shell: this.#control(server) };
    const code = await runCommand(spec, context, args, options);
    if (isOfCluster) await this.#leaveDeadServer(output, signal);
    return code;
  }

  /** Unpins the shell if its pinned server is down, so that the user can continue working. */
  async #leaveDeadServer(output: Output, signal: AbortSignal): Promise<void> {
    const id = this.#pinned;
    if (id === undefined) return;
    const client = await this.#options.connection.client();
    if (await isUp(client, id, signal)) return;
    this.#pinned = undefined;
    // If no other server responds either, the next command reports that.
    await client.connect({ serverId: null, signal, timeoutMs: 1_000 }).catch(() => undefined);
    if (output.json) output.answer({ command: 'connect', pinned: null, down: id }, () => '');
    else output.note(`server ${id} is down: switching to another server; \`connect ${id}\` switches back`);
  }

  /** @param server - The `--server` of this command line, if it has one. */
  #control(server: number | undefined): ShellControl {
    // The accessors below have a `this` of their own.
    // eslint-disable-next-line @typescript-eslint/no-this-alias
    const shell = this;
    return {
      lines: this.#lines,
      jobs: this.#jobs,
      directory: this.#directory,
      isInteractive: this.#options.interactive,
      exit: () => {
        this.#leaving = true;
      },
      ask: async (question) => this.#typed?.ask(question),
      get pinned() {
        return server ?? shell.#pinned;
      },
      set pinned(id) {
        shell.#pinned = id;
      },
    };
  }

  /** Saves each line immediately, so that the history survives if the terminal is closed. */
  async #remember(line: string): Promise<void> {
    this.#lines.push(line);
    if (this.#lines.length > HISTORY_LINES_MAX) this.#lines.shift();
    if (this.#options.interactive) await appendHistory(this.#options.historyFile, [line]);
  }

  #promptText(): string {
    const where = this.#pinned === undefined ? '' : `(server ${this.#pinned})`;
    const { current } = this.#directory;
    const directory = current === '/' ? '' : ` ${escapeName(current)}`;
    return `${this.#options.output.style.strong('zkl')}${where}${directory}> `;
  }

  #note(code: number): void {
    if (code !== EXIT_OK) this.#codes.add(gravest.includes(code) ? code : EXIT_FAILED);
  }

  #interrupt(): void {
    this.#abort?.abort(new DOMException('interrupted', 'AbortError'));
  }

  #end(): void {
    this.#leaving = true;
    this.#interrupt();
    this.#close();
  }

  #close(): void {
    if (this.#typed) this.#typed.close();
    else this.#options.input.destroy();
  }
}
