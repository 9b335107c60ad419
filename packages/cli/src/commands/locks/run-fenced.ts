import { isZklError } from '@zkl/client-sdk';
import type { Holding } from '@zkl/client-sdk/recipes/lock';
import { CommandError } from '../../output/explain-error.ts';
import { showError } from '../../output/show-error.ts';
import type { OptionSpec } from '../../framework/command.ts';
import { durationFlag } from '../../framework/arguments/option-parsers.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import type { Context } from '../../framework/context.ts';
import type { GuardedCommand } from '../../child-process/guarded-command.ts';
import { runUserCommand, type UserCommandEnd, type UserCommandOptions } from '../../child-process/user-command.ts';

/** The environment variable that passes the fencing token to a command, as a decimal number. */
export const FENCING_TOKEN_VARIABLE = 'ZKL_FENCING_TOKEN';

/** The `--quiet` option of `lock`, `elect` and `schedule`. */
export const quietOption = {
  flags: '-q, --quiet',
  summary: "omit zkl's informational lines; errors and --json are not affected",
} as const satisfies OptionSpec;

/** The `--grace` option of `lock` and `schedule`. */
export const graceOption = {
  ...durationFlag('--grace <duration>', 12 * 3_600_000, 0),
  summary: 'after SIGTERM, let the command run for this long before forwarding it (default: forward at once)',
} as const satisfies OptionSpec;

/** Returns the context with a quiet output if `--quiet` was given. */
export function applyQuiet(context: Context, options: OptionValues<[typeof quietOption]>): Context {
  return options.quiet === true ? { ...context, output: context.output.quiet() } : context;
}

/** Appends why the lock or leadership was lost, such as an expired session or a refusal. */
export function withCause(what: string, { signal }: Pick<Holding, 'signal'>): string {
  const reason: unknown = signal.reason;
  return Error.isError(reason) ? `${what} (${reason.message})` : what;
}

/** The error for a lock whose signal was aborted by a cancellation, if it was. */
export function cancelledError({ signal }: Pick<Holding, 'signal'>, effect: string): CommandError | undefined {
  if (!isZklError(signal.reason, 'CANCELLED')) return undefined;
  const hint = 'Somebody ran `locks cancel`, or a newer call has preempted this one.';
  return new CommandError('CANCELLED', `the lock ${signal.reason.path} was cancelled${effect}`, hint);
}

const LOST = 'the lock or leadership was lost';

/**
 * Runs a command with {@link runFenced} while holding a lock or leadership, and then releases it.
 *
 * @returns The command's exit code, or 128 plus the signal number if a signal terminated it.
 * @throws CommandError `HOLD_LOST` or `CANCELLED`, whatever the command's exit code;
 *   `COMMAND_NOT_STARTED`.
 */
export async function runHeld(
  context: Context,
  words: readonly string[],
  holding: Pick<Holding, 'token' | 'signal' | 'release'>,
  graceMs?: number,
  variables: UserCommandOptions['variables'] = {},
): Promise<number> {
  try {
    const options = { abortText: LOST, termGraceMs: graceMs, variables };
    const { code, isKilled } = await runFenced(context, words, holding, options);
    if (holding.signal.aborted)
      throw (
        cancelledError(holding, isKilled ? ', so the command was killed' : ' while the command was running') ??
        new CommandError(
          'HOLD_LOST',
          withCause(isKilled ? `${LOST}, so the command was killed` : `${LOST} while the command was running`, holding),
          'Check how far the command got, then run it again.',
        )
      );
    return code;
  } finally {
    // A refused release must not hide the command's result or the loss. The client retries it.
    await holding.release().catch(() => undefined);
  }
}

/** How often a cancelled command's lock is checked. */
const LOSS_POLL_MS = 10;

interface FencedOptions {
  /** What an abort of the holder's signal means, for messages. */
  readonly abortText: string;
  readonly variables?: UserCommandOptions['variables'];
  readonly termGraceMs?: UserCommandOptions['graceMs'];
  /** For a holder whose signal can be aborted by a cancellation, while it keeps the lock. */
  readonly grace?: {
    /** The time from SIGTERM to SIGKILL. */
    readonly ms: number;
    /** The signal is aborted only once, so it cannot report a loss that follows. */
    readonly isLost: () => boolean;
  };
}

/**
 * Runs a command with a holder's fencing token. If the holder's signal is aborted, the command and
 * its descendants are killed immediately, so that they never run alongside the next holder. Only a
 * job's cancellation gives them time to clean up. Termination signals (Ctrl-C, `kill`, a closed
 * terminal) are forwarded to them. This resolves when all of them have exited, and they never
 * outlive this process.
 *
 * @throws CommandError `COMMAND_NOT_STARTED`
 */
export async function runFenced(
  { output, signal, interruptions, shell }: Context,
  words: readonly string[],
  holding: Pick<Holding, 'token' | 'signal'>,
  { abortText, variables, termGraceMs, grace }: FencedOptions,
): Promise<UserCommandEnd & { readonly isKilled: boolean }> {
  let command: GuardedCommand | undefined;
  let survivors: readonly number[] = [];
  const onLost = (): void => {
    survivors = command?.end() ?? [];
    if (survivors.length === 0) return;
    // Report this at once: the processes may keep running for hours, alongside the next holder.
    const what = `${withCause(abortText, holding)}, and zkl has no permission to kill these processes of the command: ${survivors.join(', ')}`;
    showError(output, new CommandError('HOLD_LOST', what, 'Stop them. zkl waits until they have exited.'), {
      isWrite: false,
    });
  };
  let timer: NodeJS.Timeout | undefined;
  const onAbort = (): void => {
    if (grace === undefined || !isZklError(holding.signal.reason, 'CANCELLED')) return onLost();
    command?.kill('SIGTERM');
    const untilMs = performance.now() + grace.ms;
    timer = setInterval(() => {
      if (performance.now() < untilMs && !grace.isLost()) return;
      clearInterval(timer);
      onLost();
    }, LOSS_POLL_MS);
  };
  holding.signal.addEventListener('abort', onAbort, { once: true });
  try {
    const end = await runUserCommand(words, {
      ...{ output, signal, interruptions, isInShell: shell !== undefined, graceMs: termGraceMs },
      variables: { ...variables, [FENCING_TOKEN_VARIABLE]: String(holding.token) },
      onStart: (started) => {
        command = started;
        if (holding.signal.aborted) onLost();
      },
    });
    return { ...end, isKilled: end.by === 'SIGKILL' && survivors.length === 0 };
  } finally {
    holding.signal.removeEventListener('abort', onAbort);
    clearInterval(timer);
  }
}
