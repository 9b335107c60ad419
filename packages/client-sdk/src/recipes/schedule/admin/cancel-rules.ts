/**
 * The rules for cancelling a run, as pure functions of a job's record. The command itself ends a
 * run that no instance is executing. A running attempt only gets a mark, and its runner records the
 * outcome when the function has ended.
 */
import { makeError } from '../../../base/api/zkl-error.ts';
import { badArguments, describeValue } from '../../../base/options/validate.ts';
import { isSameSecond, timeText, type EndedRun, type JobRecord } from '../record/job-record.ts';
import type { JobZnodes } from '../record/job-znodes.ts';
import { endCancelled } from '../planning/plan.ts';

/** The run that a call has found open. It cancels no other, however often it has to read again. */
export interface Target {
  readonly name: string;
  readonly scheduledAt: number;
  /** The outcomes that its time already had, which tell a run from a later retry of it. */
  readonly earlier: readonly EndedRun[];
}

export type CancelStep =
  | { readonly kind: 'ended'; readonly run: EndedRun }
  /** `mark` leaves the run open, and `end` gives it its outcome. */
  | { readonly kind: 'mark' | 'end'; readonly record: JobRecord }
  /** The run has ended, and later outcomes or an edit have removed it from the record. */
  | { readonly kind: 'forgotten' };

/**
 * @param scheduledAt - The time that the caller expects the open run to have.
 * @throws {@link BadArgumentsError} if there is no such run.
 */
export function findTarget({ current, runs }: JobRecord, name: string, scheduledAt: number | undefined): Target {
  if (current !== undefined && isSameSecond(current.scheduledAt, scheduledAt ?? current.scheduledAt))
    return { name, scheduledAt: current.scheduledAt, earlier: outcomesOf(runs, current.scheduledAt) };
  const which = scheduledAt === undefined ? '' : ` for ${timeText(scheduledAt)}`;
  throw badArguments(
    `Nothing was cancelled: no run of ${describeValue(name)}${which} is running or waits for an attempt`,
    current === undefined
      ? 'To keep runs from starting, pause the job'
      : `The run for ${timeText(current.scheduledAt)} has not ended`,
  );
}

/** @throws {@link ZklError} `UNIMPLEMENTED` if the attempt's instance would not notice the mark. */
export function planCancel(record: JobRecord, { token }: Pick<JobZnodes, 'token'>, target: Target): CancelStep {
  const outcomes = outcomesOf(record.runs, target.scheduledAt);
  // The record drops its oldest outcomes, so the earlier ones may have become fewer.
  const kept = outcomes.length === 0 ? [] : target.earlier.slice(-outcomes.length);
  if (JSON.stringify(outcomes) !== JSON.stringify(kept)) return { kind: 'ended', run: outcomes.at(-1)! };
  const { current } = record;
  if (current?.scheduledAt !== target.scheduledAt) return { kind: 'forgotten' };
  if (token === undefined || current.token !== String(token)) return { kind: 'end', record: endCancelled(record) };
  if (current.cancellableToken !== current.token)
    throw makeError({
      code: 'UNIMPLEMENTED',
      message: `The run of ${describeValue(target.name)} was not cancelled, because the SDK of its instance ${describeValue(current.instance)} is too old`,
      outcome: 'rejected',
      hint: 'Pause the job, stop that instance, cancel again, and resume the job',
    });
  const { isStopping: _isStopping, ...run } = current;
  return { kind: 'mark', record: { ...record, current: { ...run, isCancelled: true } } };
}

function outcomesOf(runs: readonly EndedRun[], scheduledAt: number): EndedRun[] {
  return runs.filter((run) => run.scheduledAt === scheduledAt);
}
