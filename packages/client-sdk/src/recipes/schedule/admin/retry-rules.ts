/** The rules for repeating a time that has failed, as pure functions of a job's record. */
import { badArguments, describeValue } from '../../../base/options/validate.ts';
import { OVERRIDDEN } from '../planning/overridden-times.ts';
import { CLOCK_STEP_MS_MAX, isSameSecond, timeText, type EndedRun, type JobRecord } from '../record/job-record.ts';
import type { JobZnodes } from '../record/job-znodes.ts';

/** A run of a job's record, or of its status. */
interface Run extends Pick<EndedRun, 'reason' | 'error' | 'isRetry' | 'isCancelled'> {
  readonly scheduledAt: number | Date;
  readonly outcome: string;
}

export const isFailure = ({ outcome, reason, error }: Run): boolean =>
  outcome === 'failed' || reason === 'late' || error === OVERRIDDEN;

/**
 * The latest run that has failed, was too late or was lost to another expression, unless one has
 * succeeded since. A cancelled run does not count, because an operator has decided on it.
 */
export function openFailure<R extends Run>(runs: readonly R[]): R | undefined {
  return lastUnrepaired(runs.filter((run) => run.isCancelled !== true));
}

function lastUnrepaired<R extends Run>(runs: readonly R[]): R | undefined {
  let failure: R | undefined;
  for (const run of runs) {
    // Repeating an earlier time does not repair a later one.
    if (run.isRetry === true && run.scheduledAt < (failure?.scheduledAt ?? 0)) continue;
    if (isFailure(run)) failure = run;
    else if (run.outcome === 'succeeded') failure = undefined;
  }
  return failure;
}

/** What an operator asks to repeat. */
export interface RetryRequest {
  readonly name: string;
  /** Default: the time of {@link openFailure}, or else of a cancelled run. */
  readonly scheduledAt: number | undefined;
  readonly nowMs: number;
}

/**
 * Makes a failed time the open run again, with all its attempts. Its failure stays on record.
 *
 * @throws {@link BadArgumentsError} if there is no such time, or another run comes first.
 */
export function reopen(
  record: JobRecord,
  { pauseId, requestedAt }: Pick<JobZnodes, 'pauseId' | 'requestedAt'>,
  request: RetryRequest,
): JobRecord {
  const { current } = record;
  const { scheduledAt, isManual } = findFailure(record, request);
  const refuse = (why: string, hint: string): never => {
    throw badArguments(
      `The run of ${describeValue(request.name)} for ${timeText(scheduledAt)} is not repeated: ${why}`,
      hint,
    );
  };
  if (scheduledAt > request.nowMs + CLOCK_STEP_MS_MAX)
    refuse('that time is in the future, so a clock was wrong', 'Run the job now, or wait for its next time');
  if (current?.isRetry === true && current.scheduledAt === scheduledAt)
    return current.token === undefined ? { ...record, current: { ...current, ignoredPause: pauseId } } : record;
  if (current !== undefined) {
    const hint = current.token === undefined ? 'Run the job now to finish that one first' : 'Wait for its outcome';
    refuse(`the run for ${timeText(current.scheduledAt)} has not ended`, `${hint}, and then try again`);
  }
  // The start of any attempt deletes the request.
  if (requestedAt !== undefined) refuse('another run is requested', 'Wait for its outcome, or cancel it with a pause');
  return { ...record, current: { scheduledAt, attempts: 0, isManual, isRetry: true, ignoredPause: pauseId } };
}

function findFailure({ runs }: JobRecord, { name, scheduledAt }: RetryRequest): EndedRun {
  const lastFor = (ms: number): EndedRun | undefined => runs.findLast((run) => isSameSecond(run.scheduledAt, ms));
  const run = scheduledAt === undefined ? (openFailure(runs) ?? lastUnrepaired(runs)) : lastFor(scheduledAt);
  if (run !== undefined && isFailure(run)) return run;
  const times = runs.filter((each) => isFailure(each) && lastFor(each.scheduledAt) === each);
  const hint =
    times.length === 0
      ? 'There is nothing to repeat'
      : `Name a time that has failed: ${times.map((each) => timeText(each.scheduledAt)).join(', ')}`;
  const which = scheduledAt === undefined ? 'since its last success' : `for ${timeText(scheduledAt)}`;
  throw badArguments(`The job ${describeValue(name)} has no failed run ${which}`, hint);
}
