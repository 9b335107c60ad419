import type { Holding } from '@zkl/client-sdk/recipes/lock';
import { CommandError } from '../../output/explain-error.js';
import { showError } from '../../output/show-error.js';
import type { OptionSpec } from '../../framework/command.js';
import type { Context } from '../../framework/context.js';
import type { GuardedCommand } from '../../child-process/guarded-command.js';
import { runUserCommand } from '../../child-process/user-command.js';

/** The environment variable that passes the fencing token to a command, as a decimal number. */
export const FENCING_TOKEN_VARIABLE = 'ZKL_FENCING_TOKEN';

/** The `--quiet` option of `lock` and `elect`. */
export const quietOption: OptionSpec = {
  flags: '-q, --quiet',
  summary: "omit zkl's informational lines; errors and --json are not affected",
};

/** Returns the context with a quiet output if `--quiet` was given. */
export function applyQuiet(context: Context, options: Readonly<Record<string, unknown>>): Context {
  return options.quiet === true ? { ...context, output: context.output.quiet() } : context;
}

/** Appends why the lock or leadership was lost, such as an expired session or a refusal. */
export function withCause(what: string, { signal }: Pick<Holding, 'signal'>): string {
  const reason: unknown = signal.reason;
  return reason instanceof Error ? `${what} (${reason.message})` : what;
}

/**
 * Runs a command while holding a lock or leadership, and then releases it. If it is lost, the
 * command and its descendants are killed immediately, so that they never run alongside the next
 * holder. Termination signals (Ctrl-C, `kill`, a closed terminal) are forwarded to them, and the
 * lock is held until all of them have exited. They never outlive this process.
 *
 * @returns The command's exit code, or 128 plus the signal number if a signal terminated it.
 * @throws CommandError `HOLD_LOST`, whatever the command's exit code; `COMMAND_NOT_STARTED`.
 */
export async function runHeld(
  { output, signal, interruptions, shell }: Context,
  words: readonly string[],
  holding: Pick<Holding, 'token' | 'signal' | 'release'>,
): Promise<number> {
  let command: GuardedCommand | undefined;
  let survivors: readonly number[] = [];
  const onLost = (): void => {
    survivors = command?.end() ?? [];
    if (survivors.length === 0) return;
    // Report this at once: the processes may keep running for hours, alongside the next holder.
    const what = `${withCause('the lock or leadership was lost', holding)}, and zkl has no permission to kill these processes of the command: ${survivors.join(', ')}`;
    showError(output, new CommandError('HOLD_LOST', what, 'Stop them. zkl waits until they have exited.'), {
      isWrite: false,
    });
  };
  holding.signal.addEventListener('abort', onLost, { once: true });
  try {
    const { code, by } = await runUserCommand(words, {
      ...{ output, signal, interruptions, isInShell: shell !== undefined },
      variables: { [FENCING_TOKEN_VARIABLE]: String(holding.token) },
      onStart: (started) => {
        command = started;
        if (holding.signal.aborted) onLost();
      },
    });
    if (holding.signal.aborted)
      throw new CommandError(
        'HOLD_LOST',
        withCause(
          by === 'SIGKILL' && survivors.length === 0
            ? 'the lock or leadership was lost, so the command was killed'
            : 'the lock or leadership was lost while the command was running',
          holding,
        ),
        'Check how far the command got, then run it again.',
      );
    return code;
  } finally {
    holding.signal.removeEventListener('abort', onLost);
    // A refused release must not hide the command's result or the loss. The client retries it.
    await holding.release().catch(() => undefined);
  }
}
