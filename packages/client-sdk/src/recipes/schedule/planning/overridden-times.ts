/**
 * The newest instance decides a job's expression, also if it is a script or a deploy that fails. If
 * an instance outlasts it, that instance's times in between are recorded as skipped. They must not
 * run: the other expression may return, as a restarted canary does, and run a daily job again. The
 * record does not say which expression applied when, so they are derived from what it stores.
 */
import {
  CLOCK_STEP_MS_MAX,
  isSameExpression,
  RUNS_MAX,
  type EndedRun,
  type JobRecord,
  type RunRecord,
} from '../record/job-record.ts';
import type { JobZnodes, Pause } from '../record/job-znodes.ts';
import { timetableOf } from '../cron/timetable.ts';

/** A new `reason` would break programs that handle all of them, so the `error` has the cause. */
export const OVERRIDDEN = 'A newer instance had another expression or zone';

/**
 * Returns the outcomes, with an expression's times up to `changedAt` as skipped. An expression that
 * no instance had before then adds none.
 *
 * @param record - Has the new expression, but is still planned with the previous one.
 */
export function skipOverriddenTimes(
  record: JobRecord,
  changedAt: number,
  { instances, stat }: Pick<JobZnodes, 'instances' | 'stat'>,
): readonly EndedRun[] {
  const times = timetableOf(record);
  const { ctime } = instances.find((each) => isSameExpression(each, record))!.stat;
  const { since = Infinity } = record.disagreement ?? {};
  let { runs } = record;
  // If the clock has gone back, the other expression has applied before its instance's `ctime`.
  // If it was far behind, both can be from before the job existed.
  let afterMs = Math.max(ctime, since - CLOCK_STEP_MS_MAX, stat.ctime);
  for (const { from, until } of [...takenPeriodsOf(record), { from: Infinity, until: Infinity }]) {
    const endMs = Math.min(from, changedAt);
    const firstMs = afterMs < endMs ? (times.after(afterMs) ?? Infinity) : Infinity;
    if (firstMs <= endMs) runs = withSkipped(runs, firstMs, times.last(firstMs, endMs));
    afterMs = Math.max(afterMs, until);
  }
  // Times before the oldest outcome of a full list may have run. Their entry is the first to go.
  return runs.slice(-RUNS_MAX);
}

/** The scheduled times that are due, open or have an outcome, earliest first. */
function takenPeriodsOf({ runs, current, dueAt }: JobRecord): Pause[] {
  const due = dueAt === undefined ? undefined : { scheduledAt: dueAt, attempts: 0 };
  return [...runs, current, due]
    .flatMap((run?: RunRecord & Pick<EndedRun, 'until'>) =>
      run === undefined || run.isManual === true
        ? []
        : [{ from: run.scheduledAt - 1, until: run.until ?? run.scheduledAt }],
    )
    .sort((a, b) => a.from - b.from);
}

/** Inserts the outcome where it would be if it had been recorded at its time. */
function withSkipped(runs: readonly EndedRun[], scheduledAt: number, until: number): EndedRun[] {
  const at = runs.findLastIndex((run) => run.isRetry !== true && run.scheduledAt <= scheduledAt) + 1;
  const skipped = { scheduledAt, until, attempts: 0, outcome: 'skipped', reason: 'missed', error: OVERRIDDEN } as const;
  return [...runs.slice(0, at), skipped, ...runs.slice(at)];
}
