import { once } from 'node:events';
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { redactText, programOf } from '@zkl/client-sdk/internal/tools';
import type { Output } from '../output/output.ts';
import { CommandError, EXIT_FAILED } from '../output/explain-error.ts';
import { hasTerminal, PROGRAM_SIGNALS, TERMINAL_VARIABLE } from '../framework/program-signals.ts';
import type { TerminationSignals } from '../framework/termination-signals.ts';
import { type CommandEnd, GuardedCommand } from './guarded-command.ts';
import { send } from './kill-process-tree.ts';

/** A terminal sends these signals to its whole foreground process group. */
const BY_TERMINAL: ReadonlySet<string> = new Set(['SIGINT', 'SIGQUIT']);

/** A program's name with one of these characters is most likely a quoted command line. */
const SHELL_SYNTAX = /[\s|&;<>$=]/;

/** How long the shell waits for a command's remaining output after it exits, in milliseconds. */
const LAST_OUTPUT_MS = 200;

/** Options of {@link runUserCommand}. */
export interface UserCommandOptions {
  readonly output: Output;
  /** Sends SIGINT to the command when aborted. Used if `interruptions` is not given. */
  readonly signal: AbortSignal;
  /** The termination signals to forward to the command. */
  readonly interruptions?: TerminationSignals | undefined;
  readonly isInShell: boolean;
  /** Added to this process's environment. A variable set to undefined is removed. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** The command's standard input. Default: inherited, or empty in the shell. */
  readonly input?: Uint8Array | string | undefined;
  /** Holds a SIGTERM back for this long, so that the command can finish undisturbed. */
  readonly graceMs?: number | undefined;
  /** Called once the command has been spawned. */
  readonly onStart?: (command: GuardedCommand) => void;
}

/** How a user's command has ended. */
export interface UserCommandEnd extends CommandEnd {
  /** A SIGTERM was held back, and the command has ended without getting a termination signal. */
  readonly isWithinGrace: boolean;
}

/**
 * Runs a user's command until it and all processes that it started have exited. The arguments are
 * passed directly, without a shell. Termination signals (Ctrl-C, `kill`, a closed terminal) are
 * forwarded to all these processes, which decide when to exit. They never outlive this process.
 *
 * @throws CommandError `COMMAND_NOT_STARTED`
 */
export async function runUserCommand(words: readonly string[], options: UserCommandOptions): Promise<UserCommandEnd> {
  const { output, interruptions, signal, isInShell, graceMs } = options;
  // A separate process session identifies the command's descendants most reliably. But it has no
  // controlling terminal, so a command that inherits the terminal stays in our session and group.
  // On Windows, a detached command would lose the console, and would outlive a killed `zkl`.
  const hasGroup = process.platform !== 'win32' && (isInShell || !process.stdin.isTTY);
  // A closed standard output makes `zkl` exit early with this code, which cuts the job short. The
  // result of `main` replaces it.
  process.exitCode = EXIT_FAILED;
  using witness =
    graceMs === undefined ? undefined : (await import('./signal-witness.ts')).startSignalWitness(hasGroup);
  const command = start(words, options, hasGroup);
  let grace: NodeJS.Timeout | undefined;
  let isSignalled = signal.aborted;
  const forward = (name: NodeJS.Signals): void => {
    isSignalled = true;
    command.kill(name, !hasGroup && BY_TERMINAL.has(name));
  };
  const relay = (name: NodeJS.Signals): void => {
    if (name !== 'SIGTERM' || graceMs === undefined || isSignalled) forward(name);
    else grace ??= setTimeout(forward, graceMs, name);
  };
  const onInterrupt = (): void => command.kill('SIGINT');
  const stopRelaying = interruptions?.relayTo(relay);
  if (interruptions === undefined) signal.addEventListener('abort', onInterrupt, { once: true });
  // Only the command gets these, because they would kill its children that have no handler.
  const passOn = (name: NodeJS.Signals): void => {
    const { pid, exitCode, signalCode } = command.child;
    if (pid !== undefined && (exitCode ?? signalCode) === null) send(pid, name);
  };
  for (const name of PROGRAM_SIGNALS) process.on(name, passOn);
  try {
    const ended = command.wait((pids) =>
      output.note(
        output.style.quiet(`the command has exited; waiting for the processes that it started: ${pids.join(', ')}`),
      ),
    );
    const closed = once(command.child, 'close');
    closed.catch(() => undefined);
    options.onStart?.(command);
    if (signal.aborted) onInterrupt();
    const end = await ended;
    // A daemon may keep the output pipe open, so limit the wait for `close`.
    if (command.child.stdout) await Promise.race([closed, delay(LAST_OUTPUT_MS)]);
    const isWithinGrace = grace !== undefined && !isSignalled && !(await witness?.wasKilled());
    return { ...end, isWithinGrace };
  } catch (error) {
    throw notStarted(words, error);
  } finally {
    stopRelaying?.();
    clearTimeout(grace);
    for (const name of PROGRAM_SIGNALS) process.off(name, passOn);
    signal.removeEventListener('abort', onInterrupt);
  }
}

/**
 * Checks that a program exists, for a caller that starts it much later. Windows is not checked,
 * because cmd.exe decides there what a name means.
 *
 * @throws CommandError `COMMAND_NOT_STARTED`
 */
export function requireProgram(name: string): void {
  if (process.platform === 'win32') return;
  const directories = name.includes('/') ? [''] : (process.env['PATH'] ?? '/usr/bin:/bin').split(delimiter);
  if (!directories.some((directory) => isExecutable(join(directory, name))))
    throw notStarted([name], 'not found, or not executable');
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

function start(
  words: readonly string[],
  { output, isInShell, variables, input }: UserCommandOptions,
  hasGroup: boolean,
): GuardedCommand {
  const [name = '', ...args] = words;
  // The zkl shell needs stdin for its own commands. With --json, stdout is reserved for JSON, so
  // the command's output goes to stderr.
  const own = isInShell ? 'ignore' : 'inherit';
  const isAside = isInShell && input !== undefined && !output.json;
  try {
    const command = new GuardedCommand(name, args, {
      stdio: [
        input === undefined ? own : 'pipe',
        isAside ? 'pipe' : output.json ? 2 : 'inherit',
        isAside ? 'pipe' : 'inherit',
      ],
      env: { ...process.env, ...variables, [TERMINAL_VARIABLE]: hasTerminal ? '1' : undefined },
      detached: hasGroup,
    });
    const { stdin, stdout, stderr } = command.child;
    // Ignore EPIPE: the command does not have to read its input.
    stdin?.on('error', () => undefined);
    stdin?.end(input);
    for (const stream of [stdout, stderr]) stream?.on('data', (chunk: Uint8Array) => output.raw(chunk));
    return command;
  } catch (error) {
    throw notStarted(words, error);
  }
}

function notStarted(words: readonly string[], error: unknown): CommandError {
  if (error instanceof CommandError) return error;
  const reason = Error.isError(error) ? error.message : String(error);
  return new CommandError(
    'COMMAND_NOT_STARTED',
    `${programOf(words[0] ?? '')} could not be started: ${redactText(reason)}`,
    SHELL_SYNTAX.test(words[0] ?? '')
      ? "zkl starts the program without a shell. For a pipeline or another command line, write: -- sh -c 'first | second'"
      : 'Check that the command is spelled correctly and is installed.',
  );
}
