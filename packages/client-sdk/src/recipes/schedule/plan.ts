/**
 * The rules of a schedule, as pure functions from one record to the next. A time leaves one field
 * of the record only in the write that puts it into another, so no crash can lose it.
 */
import type { EndedRun, JobRecord, OpenRun, SkipReason } from './job-record.js';
import type { JobZnodes } from './job-znodes.js';
import { Timetable } from './timetable.js';

export const RUNS_MAX = 20;
const ERROR_LENGTH_MAX = 500;
export const RETRY_DELAY_MS_MAX = 3_600_000;
/** A smaller step back of the leader's clock is waited out, so that no time runs twice. */
const CLOCK_STEP_MS_MAX = 3_600_000;

const LOST = 'The instance was killed, blocked for longer than its session timeout, or cut off from the cluster';

/** The options of `schedule` that these rules depend on. */
export interface Policy {
  readonly attempts: number;
  readonly retryDelayMs: number;
  readonly catchUpMs: number;
}

/** What a runner knows, apart from the record. */
export interface Situation extends Pick<JobZnodes, 'stat' | 'instances' | 'isPaused' | 'resumedAt' | 'requestedAt'> {
  /** The leader's clock. */
  readonly nowMs: number;
  /** This machine's clock. */
  readonly localMs: number;
}

export interface Plan {
  readonly record: JobRecord;
  /** When to plan again, which may be never. Undefined if `record.current` must start now. */
  readonly wakeAt: number | undefined;
}

/** How an attempt has ended. `stopped` is by a shutdown. */
export type Result = { readonly kind: 'succeeded' | 'stopped' } | { readonly kind: 'failed'; readonly error: string };

/** Decides what the first runner does next. */
export function plan(stored: JobRecord, situation: Situation, policy: Policy): Plan {
  const { nowMs, isPaused, requestedAt } = situation;
  const isLate = (ms: number): boolean => nowMs - ms > policy.catchUpMs;
  let record = withTimes(stored, situation);
  // The caller is first in the queue, so the instance that started this attempt is gone.
  if (record.current?.token !== undefined) {
    const result: Result = record.current.isStopping ? { kind: 'stopped' } : { kind: 'failed', error: LOST };
    record = endAttempt(record, result, nowMs, { ...policy, retryDelayMs: 0 });
  }
  if (isPaused && requestedAt === undefined) return { record, wakeAt: Infinity };

  const { current } = record;
  if (current !== undefined) {
    const { retryAt = nowMs } = current;
    // A longer delay was computed with a wrong clock.
    const isWaiting = retryAt > nowMs && retryAt - nowMs <= RETRY_DELAY_MS_MAX && requestedAt === undefined;
    if (!isLate(current.scheduledAt)) return { record, wakeAt: isWaiting ? retryAt : undefined };
    record = endRun(record, 'failed');
  }
  record = isPaused ? skipPaused(record, nowMs) : advance(record, nowMs);
  if (record.dueAt !== undefined && isLate(record.dueAt)) record = skipDue(record, 'late');
  const { dueAt, nextAt } = record;
  if (dueAt === undefined && requestedAt === undefined) return { record, wakeAt: nextAt ?? Infinity };
  const run: OpenRun = { scheduledAt: dueAt ?? nowMs, attempts: 0, ...(dueAt === undefined && { isManual: true }) };
  return { record: { ...record, dueAt: undefined, current: run }, wakeAt: undefined };
}

/** An attempt is counted before it starts, so that a job which kills its process stops doing so. */
export function startAttempt(
  record: JobRecord,
  attempt: Pick<OpenRun, 'instance' | 'token' | 'startedAt' | 'timeoutAt'>,
): JobRecord {
  const { retryAt: _retryAt, durationMs: _durationMs, ...run } = record.current!;
  return { ...record, current: { ...run, ...attempt, attempts: run.attempts + 1 } };
}

/** @param durationMs - Unknown if the instance was lost. */
export function endAttempt(
  record: JobRecord,
  result: Result,
  nowMs: number,
  policy: Policy,
  durationMs?: number,
): JobRecord {
  const { token: _token, timeoutAt: _timeoutAt, isStopping: _isStopping, ...run } = record.current!;
  const ended = (changes: Partial<OpenRun>): JobRecord => ({ ...record, current: { ...run, durationMs, ...changes } });
  switch (result.kind) {
    case 'succeeded':
      return { ...endRun(ended({ error: undefined }), 'succeeded'), lastSuccessAt: run.scheduledAt };
    case 'stopped':
      return ended({ attempts: run.attempts - 1, error: 'The instance shut down' });
    case 'failed': {
      const error = result.error.slice(0, ERROR_LENGTH_MAX);
      if (run.attempts >= policy.attempts) return endRun(ended({ error }), 'failed');
      const delayMs = Math.min(RETRY_DELAY_MS_MAX, policy.retryDelayMs * 2 ** (run.attempts - 1));
      return ended({ error, retryAt: nowMs + delayMs });
    }
  }
}

/** The last success before a run. A later one was recorded while the leader's clock was ahead. */
export function lastSuccessBefore({ lastSuccessAt, runs }: JobRecord, scheduledAt: number): number | undefined {
  if (lastSuccessAt === undefined || lastSuccessAt < scheduledAt) return lastSuccessAt;
  return runs.findLast((run) => run.outcome === 'succeeded' && run.scheduledAt < scheduledAt)?.scheduledAt;
}

/** Applies what changes the job's times: its creation, a wrong clock, a pause, a new expression. */
function withTimes(stored: JobRecord, { stat, instances, isPaused, resumedAt, nowMs, localMs }: Situation): JobRecord {
  let record = stored.nextAt === undefined ? planFrom(stored, stat.mtime) : stored;
  // Two clocks must agree that the plan is from the future. A leader whose own clock is far behind
  // would otherwise run the past again.
  if (record.plannedAt! > Math.max(nowMs, localMs) + CLOCK_STEP_MS_MAX) record = planFrom(record, nowMs);
  const pausedUntil = Math.min(nowMs, isPaused ? nowMs : (resumedAt ?? -Infinity));
  const newest = instances.at(-1);
  if (newest !== undefined && (newest.cron !== record.cron || newest.timeZone !== record.timeZone)) {
    // An instance that is older than the plan has become the newest by a rollback.
    const { ctime } = newest.stat;
    const changedAt = Math.max(record.plannedAt!, ctime > record.plannedAt! ? Math.min(ctime, nowMs) : nowMs);
    record = advance(skipPaused(record, Math.min(changedAt, pausedUntil)), changedAt);
    record = planFrom({ ...record, cron: newest.cron, timeZone: newest.timeZone }, changedAt);
  }
  return resumedAt === undefined ? record : skipPaused(record, pausedUntil);
}

function planFrom(record: JobRecord, plannedAt: number): JobRecord {
  return { ...record, plannedAt, nextAt: new Timetable(record).after(plannedAt) };
}

/** Makes the latest time up to `untilMs` the due one, and skips the earlier ones. */
function advance(record: JobRecord, untilMs: number, reason: SkipReason = 'missed'): JobRecord {
  const firstMs = record.nextAt ?? Infinity;
  if (firstMs > untilMs) return record;
  const times = new Timetable(record);
  const dueAt = times.last(firstMs, untilMs);
  const advanced = { ...skipDue(record, reason), dueAt, plannedAt: untilMs, nextAt: times.after(untilMs) };
  return dueAt === firstMs ? advanced : skip(advanced, firstMs, times.last(firstMs, dueAt - 1), reason);
}

function skipPaused(record: JobRecord, untilMs: number): JobRecord {
  const advanced = advance(record, untilMs, 'paused');
  return (advanced.dueAt ?? Infinity) <= untilMs ? skipDue(advanced, 'paused') : advanced;
}

function skipDue({ dueAt, ...record }: JobRecord, reason: SkipReason): JobRecord {
  return dueAt === undefined ? record : skip(record, dueAt, dueAt, reason);
}

function skip(record: JobRecord, scheduledAt: number, until: number, reason: SkipReason): JobRecord {
  const last = record.runs.at(-1);
  // An open run lies between the last outcome and these times.
  if (last?.reason === reason && last.until! < scheduledAt && record.current === undefined)
    return { ...record, runs: [...record.runs.slice(0, -1), { ...last, until }] };
  return append(record, { scheduledAt, until, attempts: 0, outcome: 'skipped', reason });
}

function endRun({ current, ...record }: JobRecord, outcome: EndedRun['outcome']): JobRecord {
  const { retryAt: _retryAt, ...run } = current!;
  return append(record, { ...run, outcome });
}

function append(record: JobRecord, run: EndedRun): JobRecord {
  return { ...record, runs: [...record.runs, run].slice(-RUNS_MAX) };
}
