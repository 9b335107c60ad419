import { once } from 'node:events';
import { constants } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import type { Output } from '../output/output.js';
import { CommandError } from '../output/explain-error.js';
import type { Interruptions } from './interruptions.js';
import { GuardedCommand } from './guarded-command.js';

/** A terminal sends these to all that run in its foreground. */
const BY_TERMINAL: ReadonlySet<string> = new Set(['SIGINT', 'SIGQUIT']);

/** How long what a command in a shell has written last is waited for, in milliseconds. */
const LAST_OUTPUT_MS = 200;

/** How a command of the user's is run. */
export interface UserCommandOptions {
  readonly output: Output;
  /** Asks the command to end where no `interruptions` do. */
  readonly signal: AbortSignal;
  /** What asks this program to end goes to the command. */
  readonly interruptions?: Interruptions | undefined;
  readonly isInShell: boolean;
  /** Added to this program's own variables; those that are undefined are taken away. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** What stands on its input stream. Default: this program's own; nothing in a shell. */
  readonly input?: Uint8Array | string | undefined;
  /** Is given the command once it is started. */
  readonly onStart?: (command: GuardedCommand) => void;
}

/** How a command ended. */
export interface CommandEnd {
  /** Its exit code; 128 and the signal's number when a signal ended it. */
  readonly code: number;
  readonly by: NodeJS.Signals | undefined;
}

/**
 * Runs a command of the user's to its end. Its words reach it as they are: no shell reads them.
 * What asks this program to end (Ctrl-C, `kill`, a closed terminal) goes to the command, which ends
 * when it likes. The command does not outlive this program, however that ends.
 *
 * @throws CommandError `COMMAND_NOT_STARTED`
 */
export async function runUserCommand(words: readonly string[], options: UserCommandOptions): Promise<CommandEnd> {
  const { interruptions, signal, isInShell } = options;
  // With a group of its own whatever it starts can be reached with it. But a group in the
  // background may not read from the terminal.
  const hasGroup = isInShell || !process.stdin.isTTY;
  const command = start(words, options, hasGroup);
  const relay = (name: NodeJS.Signals): void => {
    if (hasGroup || !BY_TERMINAL.has(name)) command.kill(name);
  };
  const onInterrupt = (): void => command.kill('SIGINT');
  const stopRelaying = interruptions?.relayTo(relay);
  if (interruptions === undefined) signal.addEventListener('abort', onInterrupt, { once: true });
  try {
    const ended = once(command.child, 'exit') as Promise<[code: number | null, by: NodeJS.Signals | null]>;
    const closed = once(command.child, 'close');
    closed.catch(() => undefined);
    options.onStart?.(command);
    if (signal.aborted) onInterrupt();
    const [code, by] = await ended;
    // What it left behind may keep its output open.
    if (command.child.stdout) await Promise.race([closed, delay(LAST_OUTPUT_MS)]);
    return { code: code ?? 128 + (by ? constants.signals[by] : 0), by: by ?? undefined };
  } catch (error) {
    throw notStarted(words, error);
  } finally {
    stopRelaying?.();
    signal.removeEventListener('abort', onInterrupt);
  }
}

function start(
  words: readonly string[],
  { output, isInShell, variables, input }: UserCommandOptions,
  hasGroup: boolean,
): GuardedCommand {
  const [name = '', ...args] = words;
  // The shell reads its lines itself; and with --json its own answers are all that stands on the output stream.
  const own = isInShell ? 'ignore' : 'inherit';
  const isAside = isInShell && input !== undefined && !output.json;
  try {
    const command = new GuardedCommand(name, args, {
      stdio: [
        input === undefined ? own : 'pipe',
        isAside ? 'pipe' : output.json ? 2 : 'inherit',
        isAside ? 'pipe' : 'inherit',
      ],
      env: { ...process.env, ...variables },
      detached: hasGroup,
    });
    const { stdin, stdout, stderr } = command.child;
    // It need not read what it is given.
    stdin?.on('error', () => undefined);
    stdin?.end(input);
    for (const stream of [stdout, stderr]) stream?.on('data', (chunk: Uint8Array) => output.raw(chunk));
    return command;
  } catch (error) {
    throw notStarted(words, error);
  }
}

function notStarted(words: readonly string[], error: unknown): CommandError {
  const reason = error instanceof Error ? error.message : String(error);
  return new CommandError(
    'COMMAND_NOT_STARTED',
    `${words.join(' ')}: ${reason}`,
    'Check that the command is spelled correctly and is installed.',
  );
}
