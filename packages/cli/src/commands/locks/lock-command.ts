import { isZklError, Lock, ReadWriteLock, type Holding } from '@zkl/client-sdk';
import { joinSignals } from '@zkl/client-sdk/internal/signals';
import { escapeName } from '../../output/format-value.ts';
import { CommandError, EXIT_OK, UsageError } from '../../output/explain-error.ts';
import type { Output } from '../../output/output.ts';
import { JOBS_MAX } from '../../framework/background-jobs.ts';
import { showError } from '../../output/show-error.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { type Context, timed } from '../../framework/context.ts';
import { refuseNestedLock, variablesUnder } from './outer-locks.ts';
import { announceWait } from './waiting-notice.ts';
import {
  applyQuiet,
  cancelledError,
  FENCING_TOKEN_VARIABLE,
  graceOption,
  quietOption,
  runHeld,
  withCause,
} from './run-fenced.ts';
import { durationFlag, integerFlag } from '../../framework/arguments/option-parsers.ts';
import { aborted, acrossSessions, sessionTimeoutOption, useSession } from '../../framework/command-session.ts';

const lockOptions = [
  { flags: '--shared', summary: 'take a shared (read) lock, which excludes only exclusive holders' },
  {
    ...durationFlag('--wait <duration>', 2 ** 31 - 1, 0),
    summary: 'give up if the lock is still taken after this time; 0: do not wait (default: wait forever)',
  },
  {
    ...integerFlag('-E, --conflict-exit-code <code>', 0, 255),
    summary: 'exit with this code if --wait gives up because the lock is taken (default: 1)',
  },
  graceOption,
  quietOption,
  sessionTimeoutOption,
] as const satisfies readonly OptionSpec[];

type Options = OptionValues<typeof lockOptions>;

/** `lock`: holds a lock while a command runs, or until the user releases it. */
export const lockCommand: CommandSpec = defineCommand({
  name: 'lock',
  args: '<path> [command...]',
  summary: 'hold a lock while a command runs, or until stopped if no command is given',
  explanation:
    'Each contender creates an ephemeral sequential znode under the path. The lowest number ' +
    'holds the lock. Every waiter watches only its predecessor, so a release wakes one waiter ' +
    'instead of all. A holder that crashes loses the lock when its session expires. A paused ' +
    'holder may not know that it has lost the lock, so the command receives a fencing token ' +
    `in ${FENCING_TOKEN_VARIABLE}. The token increases with every holder. Present it with ` +
    'every access to the protected resource, including reads (see docs/locks.md). If the lock is lost, ' +
    "the command is killed. Applications can take the same lock with the client's `lock` and " +
    '`read-write-lock` recipes.',
  examples: [
    'lock /locks/report -- ./make-report.sh',
    'lock /locks/report --wait 0 -E 0 --quiet -- ./make-report.sh',
    'lock /locks/report --shared -- cat report',
    'lock /locks/report',
  ],
  argTypes: ['znode', 'program'],
  options: lockOptions,
  run: async (given, [path = '', ...command], options) => {
    const context = applyQuiet(given, options);
    if (options.conflictExitCode !== undefined && options.wait === undefined)
      throw new UsageError(
        '--conflict-exit-code has no effect without --wait',
        'Add --wait 0 to skip a lock that is taken.',
      );
    if (options.grace !== undefined && command.length === 0)
      throw new UsageError('--grace has no effect without a command', 'Add the command after --, or omit --grace.');
    if (context.shell?.jobs.isFull) throw new CommandError('TOO_MANY_JOBS', `${JOBS_MAX} jobs are already running`);
    const { result: holding, elapsedMs } = await timed(() => acquire(context, path, options));
    if (holding === undefined) return reportTaken(context.output, path, options);
    showHolding(context.output, 'lock', path, holding, elapsedMs, command.length > 0);
    if (command.length === 0) return hold(context, path, holding);
    const variables = variablesUnder(path, options.shared === true, holding.token);
    return runHeld(context, command, holding, options.grace, variables);
  },
});

/** Resolves with undefined if the lock is still taken after `--wait`. */
async function acquire(context: Context, path: string, options: Options): Promise<Holding | undefined> {
  const { output } = context;
  const isShared = options.shared === true;
  // A cluster that is unreachable from the start is an error, as for every other command.
  await useSession(context, options);
  if (options.wait === undefined) await refuseNestedLock(context, path, isShared);
  using limit = joinSignals([context.signal], options.wait);
  const { signal } = limit;
  using _announcement = announceWait(context, path);
  try {
    return await acrossSessions(
      { ...context, signal },
      options,
      async (session) => {
        // Curator's mutex waits for a plain `Lock`, but ignores a `ReadWriteLock`.
        const [lock, shared] = [new Lock(session, path), new ReadWriteLock(session, path)];
        const attempt = (until: AbortSignal): Promise<Holding | undefined> =>
          isShared ? shared.tryAcquireRead({ signal: until }) : lock.tryAcquire({ signal: until });
        if (options.wait !== undefined) {
          // --wait does not limit this attempt, because even a free lock takes a round trip.
          const holding = await attempt(context.signal);
          if (holding !== undefined || signal.aborted) return holding;
        }
        try {
          return await (isShared ? shared.acquireRead({ signal }) : lock.acquire({ signal }));
        } catch (error) {
          if (!signal.aborted || context.signal.aborted || isZklError(error)) throw error;
        }
        // A waiter does not notice an outage before its session expires, so the lock may be free.
        using last = joinSignals([context.signal], context.timeoutMs ?? context.connection.settings.timeoutMs);
        return await attempt(last.signal);
      },
      (reason) => output.note(output.style.warn(`still waiting for the lock: ${reason}`)),
    );
  } catch (error) {
    if (!signal.aborted || context.signal.aborted || isZklError(error)) throw error;
    const what = `timed out waiting for the lock ${path}: the cluster is unavailable`;
    throw new CommandError('TIMEOUT', what, 'Check the servers with `status`.');
  }
}

/** Reports that the lock is taken, and returns the exit code. */
function reportTaken(output: Output, path: string, options: Options): number {
  const error = new CommandError(
    'LOCK_TAKEN',
    options.wait === 0 ? `the lock ${path} is taken` : `timed out waiting for the lock ${path}`,
    `List the holder and the waiters: locks ${path}`,
  );
  const code = options.conflictExitCode;
  if (code === undefined) throw error;
  // A caller that has chosen an exit code expects this outcome, so the message is informational.
  if (options.quiet !== true || output.json) showError(output, error, { command: 'lock', isWrite: false });
  return code;
}

/** Holds the lock as a background job in the shell, and until Ctrl-C otherwise. */
async function hold(context: Context, path: string, holding: Holding): Promise<number> {
  const { output, shell, signal } = context;
  if (shell) {
    const job = shell.jobs.start(`lock ${path}`, output, (_, stopped) => untilLost(path, holding, stopped));
    output.note(output.style.quiet(`job ${job.id} holds the lock; \`stop ${job.id}\` releases it`));
    return EXIT_OK;
  }
  output.note(output.style.quiet('held until Ctrl-C'));
  await untilLost(path, holding, signal);
  return EXIT_OK;
}

async function untilLost(path: string, holding: Holding, stopped: AbortSignal): Promise<void> {
  using either = joinSignals([stopped, holding.signal]);
  await aborted(either.signal);
  const isLost = holding.signal.aborted;
  await holding.release().catch((error: unknown) => {
    if (!isLost) throw error;
  });
  if (isLost && !stopped.aborted)
    throw (
      cancelledError(holding, ', and is released') ??
      new CommandError('HOLD_LOST', withCause(`the lock ${path} was lost`, holding), 'Acquire it again.')
    );
}

/** Reports that the lock or leadership was acquired, with its fencing token. */
export function showHolding(
  output: Output,
  command: 'lock' | 'elect',
  path: string,
  { token }: Holding,
  waitedMs: number,
  hasCommand: boolean,
): void {
  const { style } = output;
  const object = { command, event: command === 'lock' ? 'acquired' : 'elected', path, fencingToken: String(token) };
  output[hasCommand ? 'event' : 'answer']({ ...object, waitedMs: Math.round(waitedMs) }, () => {
    const what = command === 'lock' ? style.good('holding') : `${style.good('elected')}: leading`;
    return `${what} ${escapeName(path)} · ${style.quiet('fencing token')} ${token} · ${style.quiet(`waited ${waitedMs.toFixed(0)} ms`)}`;
  });
}
