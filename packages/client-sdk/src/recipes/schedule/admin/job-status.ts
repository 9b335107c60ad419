import {
  DISAGREEMENT_MS_MAX,
  expressionsOf,
  trackDisagreement,
  type JobExpression,
} from '../planning/cron-disagreement.ts';
import {
  CLOCK_STEP_MS_MAX,
  parseRecord,
  timeText,
  type EndedRun,
  type JobRecord,
  type OpenRun,
} from '../record/job-record.ts';
import type { JobZnodes } from '../record/job-znodes.ts';
import { openFailure } from './retry-rules.ts';

/** Covers the takeover from a killed instance, and the skew of the reader's clock. */
const OVERDUE_MS = 60_000;

/** The work for one scheduled time, or a range of skipped times. */
export interface JobRun {
  readonly scheduledAt: Date;
  /** A run is `waiting` for its next attempt. */
  readonly outcome: 'running' | 'waiting' | 'succeeded' | 'failed' | 'skipped';
  /** Whether `runNow` started it. */
  readonly isManual: boolean;
  /** Whether `retry` started it. The failure that it repeats is a run of its own. */
  readonly isRetry: boolean;
  /**
   * Whether `cancel` has stopped it, which gives it the outcome `failed`, or is waiting for it to
   * stop. False for a run that has succeeded nevertheless.
   */
  readonly isCancelled: boolean;
  readonly attempts: number;
  /** How often a shutdown has interrupted it. These starts are not among its `attempts`. */
  readonly interruptions: number;
  /** The name of the client that made the latest attempt. */
  readonly instance: string | undefined;
  readonly startedAt: Date | undefined;
  readonly durationMs: number | undefined;
  /**
   * Why the latest attempt that has ended did not succeed, in the application's words. For
   * skipped times, it says if another expression applied.
   */
  readonly error: string | undefined;
  /** For skipped times: the last of them, and why they were skipped. */
  readonly until: Date | undefined;
  readonly reason: 'missed' | 'late' | 'paused' | undefined;
}

/** Something about a job that needs an operator. */
export interface JobProblem {
  readonly kind: 'failed' | 'overdue' | 'noInstance' | 'damaged' | 'disagreement';
  readonly message: string;
}

/** The state of a job. */
export interface JobStatus {
  /** For a job in a subfolder, its relative path. */
  readonly name: string;
  /** Undefined if the record is damaged. */
  readonly cron: string | undefined;
  readonly timeZone: string | undefined;
  readonly isPaused: boolean;
  /** `runNow` was called, and no run has started since. */
  readonly isRequested: boolean;
  /** When the next run or retry is due, which is in the past if it is late. None during a pause. */
  readonly nextAt: Date | undefined;
  readonly lastSuccessAt: Date | undefined;
  /** The names of the clients that can run the job. */
  readonly instances: readonly string[];
  /** The expressions of those clients. There are several during a deploy that changes it. */
  readonly expressions: readonly JobExpression[];
  /** The run that has no outcome yet, if any, and then the last 20 outcomes, newest first. */
  readonly runs: readonly JobRun[];
  readonly problems: readonly JobProblem[];
}

export function jobStatusOf(name: string, path: string, znodes: JobZnodes, nowMs: number): JobStatus {
  const { instances } = znodes;
  const isPaused = znodes.pausedAt !== undefined;
  const problems: JobProblem[] = [];
  let record: JobRecord | undefined;
  try {
    record = parseRecord(znodes.text, path);
  } catch (error) {
    problems.push({ kind: 'damaged', message: (error as Error).message });
  }
  const { current, runs = [] } = record ?? {};
  const isRunning = znodes.token !== undefined && current?.token === String(znodes.token);
  const retryAt = isRunning ? undefined : (current?.retryAt ?? current?.scheduledAt);
  const nextAt = isPaused ? undefined : (retryAt ?? record?.dueAt ?? record?.nextAt ?? undefined);
  const failure = describeFailure(runs);
  if (failure !== undefined) problems.push({ kind: 'failed', message: failure });
  const delay =
    (isPaused ? undefined : describeStall(record, nowMs)) ??
    describeDelay(znodes, isRunning ? current : undefined, nextAt, nowMs) ??
    (isPaused ? undefined : describeUnplanned(record, znodes, nowMs));
  if (delay !== undefined) problems.push({ kind: 'overdue', message: delay });
  if (instances.length === 0 && !isPaused)
    problems.push({ kind: 'noInstance', message: 'No running process has scheduled it. Start one, or remove the job' });
  const expressions = expressionsOf(instances);
  const { since = nowMs } = trackDisagreement(record?.disagreement, instances, nowMs) ?? {};
  if (expressions.length > 1 && nowMs - since > DISAGREEMENT_MS_MAX)
    problems.push({ kind: 'disagreement', message: describeDisagreement(expressions, since) });
  return {
    name,
    cron: record?.cron,
    timeZone: record?.timeZone,
    isPaused,
    isRequested: znodes.requestedAt !== undefined,
    nextAt: toDate(nextAt),
    lastSuccessAt: toDate(record?.lastSuccessAt),
    instances: instances.map((instance) => instance.name),
    expressions,
    runs: [
      ...(current === undefined ? [] : [toRun(current, isRunning ? 'running' : 'waiting')]),
      ...runs.map((run) => toRun(run, run.outcome)).reverse(),
    ],
    problems,
  };
}

/** An instance plans a job as soon as it is new or was reset. Until then, no time of it can run. */
function describeUnplanned(record: JobRecord | undefined, znodes: JobZnodes, nowMs: number): string | undefined {
  const isUnplanned = record === undefined ? znodes.text.trim() === '' : record.nextAt === undefined;
  if (!isUnplanned) return undefined;
  const since = Math.max(znodes.stat.mtime, znodes.instances[0]?.stat.ctime ?? Infinity);
  if (nowMs - since <= OVERDUE_MS) return undefined;
  return `No instance has planned its next run since ${timeText(since)}. Read their logs`;
}

function describeFailure(runs: readonly EndedRun[]): string | undefined {
  const last = openFailure(runs);
  if (last === undefined) return undefined;
  const error = last.error ?? '';
  const why = last.reason === 'late' ? ', because it was too late' : `: ${error}. Use \`retry\` to make it up`;
  const what = last.outcome === 'skipped' ? `was skipped${why}` : `failed: ${error}`;
  return `The run for ${timeText(last.until ?? last.scheduledAt)} ${what}`;
}

/** A job whose instances are busy with it, although it does not get to its next time. */
function describeStall(record: JobRecord | undefined, nowMs: number): string | undefined {
  const { current, plannedAt = 0, dueAt = record?.nextAt ?? Infinity } = record ?? {};
  if (plannedAt > nowMs + CLOCK_STEP_MS_MAX)
    return `It was planned at ${timeText(plannedAt)}, which is in the future. Check the clocks of the servers`;
  if (current?.error === undefined || nowMs - dueAt <= OVERDUE_MS) return undefined;
  return `A run has been due since ${timeText(dueAt)}, but the previous one is still being repeated: ${current.error}`;
}

function describeDelay(
  { stat, pauses, requestedAt }: JobZnodes,
  running: OpenRun | undefined,
  nextAt: number | undefined,
  nowMs: number,
): string | undefined {
  if (running?.timeoutAt !== undefined)
    return nowMs > running.timeoutAt
      ? `A run continues after its timeout at ${timeText(running.timeoutAt)}`
      : undefined;
  const dueAt = Math.min(nextAt ?? Infinity, running === undefined ? (requestedAt ?? Infinity) : Infinity);
  // After a recent write or resume an instance is catching up. One in the future proves nothing.
  const isRecent = (ms = 0): boolean => Math.abs(nowMs - ms) <= OVERDUE_MS;
  if (nowMs - dueAt <= OVERDUE_MS || isRecent(pauses.at(-1)?.until) || isRecent(stat.mtime)) return undefined;
  return `A run has been due since ${timeText(dueAt)}${running ? ', but the previous one is still running' : ''}`;
}

function describeDisagreement(expressions: readonly JobExpression[], since: number): string {
  const sides = expressions.map(({ cron, timeZone, instances }) => {
    const others = instances.length > 1 ? ` and ${instances.length - 1} more` : '';
    return `${cron} (${timeZone}) on ${instances[0]}${others}`;
  });
  return `Its instances have had different expressions since ${timeText(since)}: ${sides.join('; ')}. Finish the deploy, or give each service's job its own name`;
}

export function toRun(run: Omit<EndedRun, 'outcome'>, outcome: JobRun['outcome']): JobRun {
  const { instance, durationMs, error, reason } = run;
  return {
    scheduledAt: new Date(run.scheduledAt),
    outcome,
    isManual: run.isManual === true,
    isRetry: run.isRetry === true,
    isCancelled: run.isCancelled === true,
    attempts: run.attemptsMade ?? run.attempts,
    interruptions: run.interruptions ?? 0,
    instance,
    startedAt: toDate(run.startedAt),
    durationMs,
    error,
    until: toDate(run.until),
    reason,
  };
}

function toDate(ms: number | undefined): Date | undefined {
  return ms === undefined ? undefined : new Date(ms);
}
