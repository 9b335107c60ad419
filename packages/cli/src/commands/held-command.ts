import type { Holding } from '@zkl/client-sdk/recipes/lock';
import { CommandError } from '../output/explain-error.js';
import type { Context } from './context.js';
import type { GuardedCommand } from './guarded-command.js';
import { runUserCommand } from './user-command.js';

/** The variable in which a command finds its fencing token, as a decimal number. */
export const FENCING_TOKEN_VARIABLE = 'ZKL_FENCING_TOKEN';

/**
 * Runs a command while something is held. When that is lost the command is killed at once, with all
 * that it has started: it must not meet the next holder. What asks this program to end (Ctrl-C,
 * `kill`, a closed terminal) goes to the command, which ends when it likes; until then it is held.
 * The command does not outlive this program, however that ends.
 *
 * @returns The command's exit code, 128 and the signal's number when a signal ended it.
 * @throws CommandError `HOLD_LOST`, `COMMAND_NOT_STARTED`.
 */
export async function runHeld(
  { output, signal, interruptions, shell }: Context,
  words: readonly string[],
  holding: Pick<Holding, 'token' | 'signal'>,
): Promise<number> {
  let command: GuardedCommand | undefined;
  const onLost = (): void => command?.end();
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
    if (holding.signal.aborted && by === 'SIGKILL')
      throw new CommandError(
        'HOLD_LOST',
        'the lock or leadership was lost, so the command was killed',
        'Check how far the command got, then run it again.',
      );
    return code;
  } finally {
    holding.signal.removeEventListener('abort', onLost);
  }
}
