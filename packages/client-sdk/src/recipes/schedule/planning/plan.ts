/**
 * The rules of a schedule, as pure functions from one record to the next. A time leaves one field
 * of the record only in the write that puts it into another, so no crash can lose it.
 */
import { isPlanAhead, PUNCTUAL_MS, trackClockStep } from './clock-step.ts';
import { trackDisagreement } from './cron-disagreement.ts';
import { RUNS_MAX, type EndedRun, type JobRecord, type OpenRun, type SkipReason } from '../record/job-record.ts';
import type { JobZnodes, Pause } from '../record/job-znodes.ts';
import { offPeriodsOf } from './unlisted-periods.ts';
import { skipOverriddenTimes } from './overridden-times.ts';
import { timetableOf } from '../cron/timetable.ts';

const ERROR_LENGTH_MAX = 500;
export const ATTEMPTS_MAX = 1_000;
export const RETRY_DELAY_MS_MAX = 3_600_000;
/** Further interruptions of one run count as failures, because the job may cause the shutdowns. */
const INTERRUPTIONS_MAX = 100;

export const CANCELLED = 'The run was cancelled';
const STOPPED = 'The instance shut down';
const LOST = 'The instance was killed, blocked for longer than its session timeout, or cut off from the cluster';

/** The options of `schedule` that these rules depend on. */
export interface Policy {
  readonly attempts: number;
  readonly retryDelayMs: number;
  readonly catchUpMs: number;
}

/** What a runner knows, apart from the record. */
export interface PlanInputs extends Pick<
  JobZnodes,
  'stat' | 'instances' | 'pausedAt' | 'pauseId' | 'pauses' | 'requestedAt'
> {
  /** The leader's clock. */
  readonly nowMs: number;
  /** This machine's clock. */
  readonly localMs: number;
}

export interface Plan {
  readonly record: JobRecord;
  /** When to plan again, which may be never. Undefined if `record.current` must start now. */
  readonly wakeAt: number | undefined;
  /** The clock is in doubt, so the operator's commands were not applied, and must be kept. */
  readonly isOnHold?: boolean;
}

/** How an attempt has ended. `stopped` is by a shutdown or a cancellation. */
export type Result = { readonly kind: 'succeeded' | 'stopped' } | { readonly kind: 'failed'; readonly error: string };

/** Decides what the first runner does next. */
export function plan(stored: JobRecord, situation: PlanInputs, policy: Policy): Plan {
  const { nowMs, pausedAt, pauseId, requestedAt } = situation;
  const isLate = (ms: number): boolean => nowMs - ms > policy.catchUpMs;
  const tracked = trackClockStep({ ...stored, plannedAt: stored.plannedAt ?? situation.stat.mtime }, situation);
  if (tracked.checkAt !== undefined) return { record: tracked.record, wakeAt: tracked.checkAt, isOnHold: true };
  let record = withLatestSuccess(tracked.record);
  // The caller is first in the queue, so the instance that started this attempt is gone.
  if (record.current?.token !== undefined) {
    const result: Result = record.current.isStopping ? { kind: 'stopped' } : { kind: 'failed', error: LOST };
    record = endAttempt(record, result, nowMs, { ...policy, retryDelayMs: 0 });
  }
  record = withTimes(record, situation);
  record = { ...record, disagreement: trackDisagreement(record.disagreement, situation.instances, nowMs) };
  const isHeld = pausedAt !== undefined && requestedAt === undefined;
  // A run that an operator starts during a pause gets all its attempts, until the next `pause`.
  const started = (run: OpenRun): OpenRun => (requestedAt === undefined ? run : { ...run, ignoredPause: pauseId });
  const { current } = record;
  if (current !== undefined && (!isHeld || (pauseId !== undefined && current.ignoredPause === pauseId))) {
    const { retryAt = nowMs } = current;
    // A longer delay was computed with a wrong clock.
    const isWaiting = retryAt > nowMs && retryAt - nowMs <= RETRY_DELAY_MS_MAX && requestedAt === undefined;
    if (!isLate(current.isRetry === true ? (current.reopenedAt ?? nowMs) : current.scheduledAt))
      return { record: { ...record, current: started(current) }, wakeAt: isWaiting ? retryAt : undefined };
    record = endRun(record, 'failed');
  }
  if (isHeld) return { record, wakeAt: Infinity };
  record = withoutRepeat(advance(record, nowMs, situation), nowMs);
  if (record.dueAt !== undefined && isLate(record.dueAt)) record = skipDue(record, 'late');
  const { dueAt, nextAt } = record;
  if (dueAt === undefined && requestedAt === undefined) return { record, wakeAt: nextAt ?? Infinity };
  // A leader whose clock is behind must not move the last success into the past.
  const scheduledAt = dueAt ?? Math.max(nowMs, record.plannedAt!);
  const run: OpenRun = { scheduledAt, attempts: 0, ...(dueAt === undefined && { isManual: true }) };
  return { record: { ...record, dueAt: undefined, current: started(run) }, wakeAt: undefined };
}

/** An attempt is counted before it starts, so that a job which kills its process stops doing so. */
export function startAttempt(
  record: JobRecord,
  attempt: Pick<OpenRun, 'instance' | 'token' | 'cancellableToken' | 'startedAt' | 'timeoutAt'>,
): JobRecord {
  const { retryAt: _retryAt, durationMs: _durationMs, ...run } = record.current!;
  const reopenedAt = run.isRetry === true ? (run.reopenedAt ?? attempt.startedAt) : undefined;
  return { ...record, current: { ...run, ...attempt, reopenedAt, attempts: run.attempts + 1 } };
}

/** @param durationMs - Unknown if the instance was lost. */
export function endAttempt(
  record: JobRecord,
  result: Result,
  nowMs: number,
  policy: Policy,
  durationMs?: number,
): JobRecord {
  const run = withoutAttempt(record.current!);
  const ended = (changes: Partial<OpenRun>): JobRecord => ({ ...record, current: { ...run, durationMs, ...changes } });
  if (run.isCancelled === true) return endCancelled(ended(result.kind === 'failed' ? { error: result.error } : {}));
  switch (result.kind) {
    case 'succeeded': {
      const isRequested = run.isRetry === true || run.isManual === true;
      const lastSuccessAt = Math.max(run.scheduledAt, isRequested ? (record.lastSuccessAt ?? 0) : 0);
      return { ...endRun(ended({ error: undefined }), 'succeeded'), lastSuccessAt };
    }
    case 'stopped': {
      const { interruptions = 0 } = run;
      if (interruptions >= INTERRUPTIONS_MAX)
        return endAttempt(record, { kind: 'failed', error: STOPPED }, nowMs, policy, durationMs);
      return ended({ attempts: run.attempts - 1, interruptions: interruptions + 1, error: STOPPED });
    }
    case 'failed': {
      const error = result.error.slice(0, ERROR_LENGTH_MAX);
      if (run.attempts >= policy.attempts) return endRun(ended({ error }), 'failed');
      const delayMs = Math.min(RETRY_DELAY_MS_MAX, policy.retryDelayMs * 2 ** (run.attempts - 1));
      return ended({ error, retryAt: nowMs + delayMs });
    }
  }
}

/** Gives the open run its outcome, whatever attempts it has left. */
export function endCancelled(record: JobRecord): JobRecord {
  const { attempts, attemptsMade = attempts, error: last, ...run } = withoutAttempt(record.current!);
  const error = (last === undefined ? CANCELLED : `${CANCELLED}. Its last error: ${last}`).slice(0, ERROR_LENGTH_MAX);
  return endRun({ ...record, current: { ...run, attempts: attemptsMade, isCancelled: true, error } }, 'failed');
}

function withoutAttempt(open: OpenRun): OpenRun {
  const { token: _token, cancellableToken: _cancellable, timeoutAt: _timeout, isStopping: _isStopping, ...run } = open;
  return run;
}

/**
 * The last success before a run. A later one precedes a retry, or is from a clock that was ahead.
 */
export function lastSuccessBefore({ lastSuccessAt, runs }: JobRecord, scheduledAt: number): number | undefined {
  if (lastSuccessAt === undefined || lastSuccessAt < scheduledAt) return lastSuccessAt;
  const earlier = runs.filter((run) => run.outcome === 'succeeded' && run.scheduledAt < scheduledAt);
  return earlier.length === 0 ? undefined : Math.max(...earlier.map((run) => run.scheduledAt));
}

/** Whether a shutdown has ended the run's latest attempt. */
export function isInterrupted(run: OpenRun | undefined): run is OpenRun {
  return run?.error === STOPPED;
}

/** A job record of 0.6 may have a repeated earlier time as its last success. */
function withLatestSuccess(record: JobRecord): JobRecord {
  const successes = record.runs.filter((run) => run.outcome === 'succeeded' && run.scheduledAt <= record.plannedAt!);
  if (successes.at(-1)?.isRetry !== true) return record;
  return { ...record, lastSuccessAt: Math.max(record.lastSuccessAt ?? 0, ...successes.map((run) => run.scheduledAt)) };
}

/** Applies what changes the job's times: its creation, a wrong clock, a pause, a new expression. */
function withTimes(stored: JobRecord, situation: PlanInputs): JobRecord {
  const { instances, pauses, nowMs } = situation;
  const { cron, timeZone } = instances.at(-1) ?? stored;
  let record: JobRecord;
  try {
    // The stored `nextAt` is out of date if the rules of its zone have changed.
    record = planFrom(stored, stored.plannedAt!);
  } catch {
    // After a rollback, this version may not know the stored syntax or zone.
    const isDue = (stored.nextAt ?? Infinity) <= nowMs;
    const kept = isDue ? { ...skipDue(stored, 'missed'), dueAt: stored.nextAt! } : stored;
    record = planChange({ ...kept, cron, timeZone }, nowMs, situation);
  }
  if (isPlanAhead(record, situation)) {
    const { to } = record.clockStep!;
    if ((record.current?.scheduledAt ?? 0) > to) record = endRun(record, 'failed');
    record = planFrom((record.dueAt ?? 0) > to ? skipDue(record, 'missed') : record, to);
  }
  if (cron !== record.cron || timeZone !== record.timeZone) {
    const first = instances.findLastIndex((each) => each.cron !== cron || each.timeZone !== timeZone) + 1;
    const { ctime } = instances[first]!.stat;
    // An instance that is older than the plan has become the newest by a rollback.
    const changedAt = Math.max(record.plannedAt!, ctime > record.plannedAt! ? Math.min(ctime, nowMs) : nowMs);
    record = planChange({ ...advance(record, changedAt, situation), cron, timeZone }, changedAt, situation);
  }
  if (pauses.length === 0) return record;
  // A pause is deleted now, so a later expression must not be planned from before its end.
  record = advance(record, nowMs, situation);
  return planFrom(record, Math.max(record.plannedAt!, Math.min(pauses.at(-1)!.until, nowMs)));
}

/** Plans a record whose expression has just been replaced. */
function planChange(record: JobRecord, changedAt: number, situation: PlanInputs): JobRecord {
  return planFrom({ ...record, runs: skipOverriddenTimes(record, changedAt, situation) }, changedAt);
}

/**
 * If all clocks were behind for a while, their correction jumps over times that have succeeded or
 * were cancelled. A time that ran early, under a clock that was ahead, is reached by waiting, and
 * runs again.
 */
function withoutRepeat(record: JobRecord, nowMs: number): JobRecord {
  const { dueAt = nowMs, runs } = record;
  const isDone = runs.some(
    (run) => (run.outcome === 'succeeded' || run.isCancelled === true) && run.scheduledAt === dueAt,
  );
  return isDone && nowMs - dueAt > PUNCTUAL_MS ? { ...record, dueAt: undefined } : record;
}

function planFrom(record: JobRecord, plannedAt: number): JobRecord {
  return { ...record, plannedAt, nextAt: timetableOf(record).after(plannedAt) };
}

/** Makes the latest time up to `untilMs` that is in no pause the due one, and skips the others. */
function advance(stored: JobRecord, untilMs: number, { pauses, pausedAt, nowMs, instances }: PlanInputs): JobRecord {
  // If a clock that was ahead gave a pause its start, all times that are not yet planned may be in
  // it.
  const startOf = (from: number, endMs: number): number => (from > endMs ? 0 : from);
  const all: readonly Pause[] = [
    // An end before a start that has passed is from a clock that was behind.
    ...pauses.map(({ from, until }) =>
      until < from - PUNCTUAL_MS && from <= nowMs ? { from, until: nowMs } : { from: startOf(from, until), until },
    ),
    ...offPeriodsOf(instances),
    { from: pausedAt === undefined ? Infinity : startOf(pausedAt, nowMs), until: Infinity },
  ].sort((a, b) => a.from - b.from);
  const times = timetableOf(stored);
  let record = stored;
  /** Takes the times up to `endMs` out of the plan. */
  const take = (endMs: number): { readonly firstMs: number; readonly lastMs: number } | undefined => {
    const firstMs = record.nextAt ?? Infinity;
    if (firstMs > endMs) return undefined;
    record = planFrom(record, endMs);
    return { firstMs, lastMs: times.last(firstMs, endMs) };
  };
  for (const { from, until } of all) {
    const due = take(Math.min(from, untilMs));
    if (due !== undefined) {
      const { firstMs, lastMs } = due;
      record = { ...skipDue(record, 'missed'), dueAt: lastMs };
      if (lastMs > firstMs) record = skip(record, firstMs, times.last(firstMs, lastMs - 1), 'missed');
    }
    const paused = take(Math.min(until, untilMs));
    if (paused !== undefined) record = skip(record, paused.firstMs, paused.lastMs, 'paused');
  }
  return record;
}

function skipDue({ dueAt, ...record }: JobRecord, reason: SkipReason): JobRecord {
  return dueAt === undefined ? record : skip(record, dueAt, dueAt, reason);
}

function skip(record: JobRecord, scheduledAt: number, until: number, reason: SkipReason): JobRecord {
  return append(record, { scheduledAt, until, attempts: 0, outcome: 'skipped', reason });
}

function endRun({ current, ...record }: JobRecord, outcome: EndedRun['outcome']): JobRecord {
  const { retryAt: _retryAt, ignoredPause: _ignoredPause, reopenedAt: _reopenedAt, ...run } = current!;
  return append(record, { ...run, outcome });
}

function append(record: JobRecord, run: EndedRun): JobRecord {
  const { runs } = record;
  // Later times can be skipped while a run is open.
  const isLater = (other: EndedRun): boolean => other.outcome === 'skipped' && other.scheduledAt > run.scheduledAt;
  const kept = runs.slice(1 - RUNS_MAX);
  const at = kept.findLastIndex((other) => !isLater(other)) + 1;
  return { ...record, runs: [...kept.slice(0, at), run, ...kept.slice(at)] };
}
