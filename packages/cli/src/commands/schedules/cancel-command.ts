import { isZklError, TimeoutError } from '@zkl/client-sdk';
import type { JobRun } from '@zkl/client-sdk/recipes/schedule';
import { commandLine } from '../../framework/hints/format-suggested-command.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import type { Context } from '../../framework/context.ts';
import { escapeName } from '../../output/format-value.ts';
import { CommandError, EXIT_OK, EXIT_UNKNOWN } from '../../output/explain-error.ts';
import { formatTime } from '../../output/job-tables.ts';
import { locate, parseTime, pathOption, refuseCheck, showJobNamedLike } from './schedules-commands.ts';

const COMMAND = 'schedules cancel';

/** `schedules cancel`: stops a job's open run, and waits for its end. */
export const cancelCommand: CommandSpec = defineCommand({
  name: COMMAND,
  args: '[name] [time]',
  summary: "stop a job's run, and give its time no further attempt",
  explanation:
    'Aborts the signal of the running attempt, or ends a run that waits for its next one. With a time, it ' +
    'cancels only the run for that time. It waits 30 s for the end of the run, or for --timeout, and then exits ' +
    'with 3: the run stays cancelled. Later times run as usual, and `schedules retry` repeats this one. ' +
    'Without a name, it shows the job that is named "cancel".',
  examples: ['schedules cancel backup', 'schedules cancel backup 2026-01-31T03:00:00Z'],
  options: [pathOption],
  isWrite: true,
  unknownHint: 'Look at the job with `schedules NAME`. To repeat the command, add the time of the run.',
  run: async (context, [name, time], options) => {
    if (name === undefined) return showJobNamedLike(context, 'cancel', options);
    refuseCheck(COMMAND, options);
    const run = await cancel(context, name, parseTime(time), options.path);
    const { scheduledAt, outcome, isCancelled } = run;
    const fields = { command: COMMAND, name, scheduledAt: scheduledAt.toISOString(), outcome, isCancelled };
    context.output.answer(fields, () => describe(context, name, run, options.path));
    return EXIT_OK;
  },
});

async function cancel(
  context: Context,
  given: string,
  scheduledAt: Date | undefined,
  path: string | undefined,
): Promise<JobRun> {
  const { schedules, name } = await locate(context, given, path);
  const timeoutMs = context.timeoutMs ?? context.connection.settings.givenTimeoutMs;
  try {
    return await schedules.cancel(name, { scheduledAt, signal: context.signal, timeoutMs });
  } catch (error) {
    // Unlike the timeout of a request, that of the wait for the run is no ZklError.
    if (!(error instanceof TimeoutError) || isZklError(error)) throw error;
    throw new CommandError(
      'STILL_RUNNING',
      (error as Error).message,
      'Repeat the command to wait longer, or stop that instance. Until the run ends, no later one starts.',
      { effect: 'the cancellation is stored', exitCode: EXIT_UNKNOWN },
    );
  }
}

function describe(
  context: Context,
  name: string,
  { scheduledAt, outcome, isCancelled }: JobRun,
  path?: string,
): string {
  const time = formatTime(scheduledAt);
  const retry = ['schedules', 'retry', name, time, ...(path === undefined ? [] : ['--path', path])];
  const run = `the run of ${escapeName(name)} for ${time}`;
  return isCancelled
    ? `cancelled ${run}: it has ended. To repeat it, use ${commandLine(context, retry)}.`
    : `${run} ${outcome} before it could be stopped`;
}
