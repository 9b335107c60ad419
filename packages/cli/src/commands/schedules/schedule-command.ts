import type { ClientLogger } from '@zkl/client-sdk';
import { onAbort } from '@zkl/client-sdk/internal/signals';
import { hasEnded } from '@zkl/client-sdk/internal/tools';
import { schedule, type ScheduledRun, type ScheduleOptions } from '@zkl/client-sdk/recipes/schedule';
import { requireProgram } from '../../child-process/user-command.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import type { Context } from '../../framework/context.ts';
import { durationFlag, integerFlag } from '../../framework/arguments/option-parsers.ts';
import { aborted, sessionTimeoutOption } from '../../framework/command-session.ts';
import { escapeName } from '../../output/format-value.ts';
import { UsageError } from '../../output/explain-error.ts';
import type { Output } from '../../output/output.ts';
import { applyQuiet, FENCING_TOKEN_VARIABLE, graceOption, quietOption, runFenced } from '../locks/run-fenced.ts';
import { pathOption } from './schedules-commands.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** The command is killed this long after it got a termination signal. */
const EXIT_MS = HOUR_MS / 2;

/** As long as `docker stop` waits, and well within the 30 s that `schedules cancel` waits. */
const CANCEL_GRACE_MS = 10_000;

const scheduleOptions = [
  {
    flags: '--cron <expression>',
    summary: 'minute, hour, day, month and weekday; seconds may come first (required)',
  },
  { flags: '--time-zone <zone>', summary: 'the IANA time zone of the expression (default: UTC)' },
  {
    ...durationFlag('--catch-up <duration>', Number.MAX_SAFE_INTEGER, 1_000),
    summary: 'start no run or retry later than this after its time (default: no limit)',
  },
  { ...integerFlag('--attempts <n>', 1, 1_000), summary: 'how often a run is tried before it has failed (default: 3)' },
  {
    ...durationFlag('--retry-delay <duration>', HOUR_MS, 0),
    summary: 'the delay before the first retry, which doubles up to 1h (default: 5s)',
  },
  {
    ...durationFlag('--run-timeout <duration>', 24 * DAY_MS),
    summary: 'kill the command after this time, as a failed attempt (default: never)',
  },
  graceOption,
  pathOption,
  quietOption,
  sessionTimeoutOption,
] as const satisfies readonly OptionSpec[];

/** `schedule`: makes this process an instance of a job that runs a command. */
export const scheduleCommand: CommandSpec = defineCommand({
  name: 'schedule',
  args: '<name> <command...>',
  summary: 'run a command at the times of a cron expression, on one of several machines',
  explanation:
    'Keep this running on several machines. At each scheduled time one of them runs the command, ' +
    'and a missed or interrupted run is made up. An exit code other than 0 is a failed attempt. ' +
    'The command receives ZKL_SCHEDULED_AT, ZKL_LAST_SUCCESS_AT, ZKL_ATTEMPT and ' +
    `${FENCING_TOKEN_VARIABLE}. A termination signal is forwarded to it, and the run is then ` +
    'repeated without using up an attempt, unless it finishes within --grace. See docs/scheduled-jobs.md.',
  examples: [
    "schedule backup --cron '0 3 * * *' -- ./backup.sh",
    'schedule report --cron @daily --time-zone Europe/Berlin -- ./report.sh',
  ],
  argTypes: ['text', 'program'],
  options: scheduleOptions,
  run: async (given, [name = '', ...words], options) => {
    const context = applyQuiet(given, options);
    const { connection, output, signal } = context;
    const settings = toScheduleOptions(options);
    requireProgram(words[0] ?? '');
    await using client = await connection.another({ logger: loggerOf(output, name) });
    await using job = schedule(client, name, settings, (run) => runAttempt(context, name, words, run, options.grace));
    // The job must be closing before the command exits, or that exit would use up an attempt.
    onAbort(signal, () => void job.close({ graceMs: (options.grace ?? 0) + EXIT_MS }));
    try {
      await job.ready;
    } catch (error) {
      signal.throwIfAborted();
      throw error;
    }
    output.event({ command: 'schedule', event: 'scheduled', name }, () =>
      escapeName(`scheduled ${name} at ${settings.cron} (${settings.timeZone ?? 'UTC'}), until Ctrl-C`),
    );
    await aborted(signal);
  },
});

function toScheduleOptions(options: OptionValues<typeof scheduleOptions>): ScheduleOptions {
  if (options.cron === undefined)
    throw new UsageError(
      '`schedule` needs --cron',
      "For 3:00 every day, add --cron '0 3 * * *', with the quotes. To show or control a job, use `schedules`.",
    );
  return {
    cron: options.cron,
    timeZone: options.timeZone,
    catchUpMs: options.catchUp,
    attempts: options.attempts,
    retryDelayMs: options.retryDelay,
    timeoutMs: options.runTimeout,
    sessionTimeoutMs: options.sessionTimeout,
    path: options.path,
  };
}

/** Failed attempts and outages reach only the client's logger, and --quiet must not hide them. */
function loggerOf(output: Output, name: string): ClientLogger {
  return {
    info: ({ event }, message) =>
      output.event({ command: 'schedule', event, name, message }, () => escapeName(message)),
    warn: ({ event }, message) =>
      output.error({ command: 'schedule', event, name, error: { code: event.toUpperCase(), message } }, () =>
        output.style.warn(escapeName(message)),
      ),
  };
}

/** Rejects unless the command has run to its end, and has exited with 0. */
async function runAttempt(
  context: Context,
  name: string,
  words: readonly string[],
  run: ScheduledRun,
  termGraceMs: number | undefined,
): Promise<void> {
  const { output } = context;
  const { attempt } = run;
  const [program] = words;
  const scheduledAt = run.scheduledAt.toISOString();
  const report = (event: string): void =>
    output.event(
      { command: 'schedule', event, name, scheduledAt, attempt, fencingToken: String(run.token) },
      () => `${event} ${escapeName(name)} for ${scheduledAt} · attempt ${attempt}`,
    );
  const variables = {
    ZKL_SCHEDULED_AT: scheduledAt,
    ZKL_LAST_SUCCESS_AT: run.lastSuccessAt?.toISOString() ?? '',
    ZKL_ATTEMPT: String(attempt),
  };
  const grace = { ms: CANCEL_GRACE_MS, isLost: () => hasEnded(run) };
  report('started');
  const { code, by, isWithinGrace } = await runFenced(context, words, run, {
    abortText: 'the run was aborted',
    variables,
    termGraceMs,
    grace,
  });
  run.signal.throwIfAborted();
  // Many programs exit with 0 when a signal makes them stop early.
  if (context.signal.aborted && !isWithinGrace) throw new Error(`${program} was interrupted`);
  if (code !== 0)
    throw new Error(`${program} ${by === undefined ? `exited with code ${code}` : `was killed by ${by}`}`);
  report('finished');
}
