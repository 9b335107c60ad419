import { SESSION_TIMEOUT_MS_MAX } from '@zkl/wire';
import { badArguments, onlyKnown, describeValue, integerOption } from '../../base/options/validate.ts';
import { rejectAmbiguity, rejectShiftedFields } from './cron/reject-ambiguous-expressions.ts';
import { withExplicitRanges } from './cron/cron-fields.ts';
import type { Expression } from './record/job-record.ts';
import { jobPath, SCHEDULES_PATH } from './record/job-znodes.ts';
import { ATTEMPTS_MAX, RETRY_DELAY_MS_MAX, type Policy } from './planning/plan.ts';
import { timetableOf } from './cron/timetable.ts';

/** Options of `schedule`. */
export interface ScheduleOptions {
  /** Minute, hour, day, month and weekday, such as `0 3 * * *`. Seconds may come first. */
  readonly cron: string;
  /** The IANA time zone of the expression, such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string | undefined;
  /**
   * How long after its scheduled time a run may still start, or be repeated after a failure or a
   * deploy, in milliseconds: at least 1,000. After that, a run that has never started is skipped,
   * and any other has failed. Default: no limit.
   */
  readonly catchUpMs?: number | undefined;
  /** How often a run is tried before it has failed: 1 to 1,000. Default: 3. */
  readonly attempts?: number | undefined;
  /** The delay before the first retry. It doubles, up to an hour. Default: 5,000 milliseconds. */
  readonly retryDelayMs?: number | undefined;
  /**
   * Aborts an attempt's signal after this many milliseconds, at most 24 days. The attempt then
   * counts as failed, unless its function ignores the signal and succeeds. Default: never.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How long a killed instance delays the job, in milliseconds. Raise it for a function that blocks
   * the event loop. Default: that of the client.
   */
  readonly sessionTimeoutMs?: number | undefined;
  /**
   * The parent znode of the jobs, on which an instance needs the grants `read` and `write`.
   * Default: `/schedules`.
   *
   * Lists include the jobs in subfolders, as `FOLDER/NAME`. They name a job outside `/schedules`,
   * as under a chroot, by its full path.
   */
  readonly path?: string | undefined;
}

/** The argument of a scheduled function. */
export interface ScheduledRun {
  /** The time that this run is for. It is the same in a repeat, as an idempotency key must be. */
  readonly scheduledAt: Date;
  /** The `scheduledAt` of the last run that succeeded, if any. */
  readonly lastSuccessAt: Date | undefined;
  /** 1 for the first attempt. One that a shutdown interrupted is not counted. */
  readonly attempt: number;
  /**
   * Aborted at the timeout, before another instance can take over, and when a closing client has
   * waited half of its `drainTimeoutMs`. If an operator cancels the run, its reason is a
   * `ZklError` with the code `CANCELLED`.
   */
  readonly signal: AbortSignal;
  /** The fencing token, which increases from attempt to attempt. */
  readonly token: bigint;
}

/** The validated arguments of `schedule`. */
export interface JobSettings extends Expression, Policy {
  readonly name: string;
  /** The job's own znode. */
  readonly path: string;
  /** The name of the client. */
  readonly instance: string;
  readonly timeoutMs: number;
  readonly sessionTimeoutMs: number | undefined;
  /** It belongs to a list of `scheduleEach`. */
  readonly isListed?: boolean;
  readonly fn: (run: ScheduledRun) => unknown;
}

export const OPTIONS: readonly string[] = [
  'cron',
  'timeZone',
  'catchUpMs',
  'attempts',
  'retryDelayMs',
  'timeoutMs',
  'sessionTimeoutMs',
  'path',
];
const TIMEOUT_MS_MAX = 24 * 86_400_000;

/** @throws {@link BadArgumentsError} */
export function checkObject(what: string, value: unknown, hint: string): void {
  if (typeof value !== 'object' || value === null) throw badArguments(`Invalid ${what}: ${describeValue(value)}`, hint);
}

/** Returns the expression as it is stored. @throws {@link BadArgumentsError} */
export function requireExpression({ cron, timeZone }: Expression): Expression {
  if (typeof cron === 'string') rejectShiftedFields(cron);
  // Throws if the expression or the zone is invalid.
  timetableOf({ cron, timeZone });
  rejectAmbiguity({ cron, timeZone });
  return { cron: withExplicitRanges(cron), timeZone };
}

/** @throws {@link BadArgumentsError} */
export function jobSettingsOf(
  name: string,
  options: ScheduleOptions,
  fn: JobSettings['fn'],
  instance: string,
): JobSettings {
  checkObject('options for schedule', options, "Pass { cron: '0 3 * * *' }, for example");
  onlyKnown('schedule', options, OPTIONS);
  const { cron, timeZone = 'UTC', path = SCHEDULES_PATH, sessionTimeoutMs } = options;
  if (typeof name === 'string' && name.includes('/'))
    throw badArguments(
      `The job name ${describeValue(name)} has a slash`,
      "Pass its folder as path, such as '/schedules/billing'",
    );
  if (typeof fn !== 'function')
    throw badArguments(`Invalid job: ${describeValue(fn)}`, 'Pass a function after the options');
  const expression = requireExpression({ cron, timeZone });
  integerOption('sessionTimeoutMs', sessionTimeoutMs, 1, SESSION_TIMEOUT_MS_MAX, 0);
  const limit = (option: 'catchUpMs' | 'timeoutMs', least: number, most: number): number =>
    options[option] === Infinity ? Infinity : integerOption(option, options[option], least, most, Infinity);
  return {
    name,
    path: jobPath(path, name),
    instance,
    ...expression,
    catchUpMs: limit('catchUpMs', 1_000, Number.MAX_SAFE_INTEGER),
    attempts: integerOption('attempts', options.attempts, 1, ATTEMPTS_MAX, 3),
    retryDelayMs: integerOption('retryDelayMs', options.retryDelayMs, 0, RETRY_DELAY_MS_MAX, 5_000),
    timeoutMs: limit('timeoutMs', 1, TIMEOUT_MS_MAX),
    sessionTimeoutMs,
    fn,
  };
}
