/** The words in which the command line and the console describe a scheduled job. */
import type { JobRun, JobStatus } from '@zkl/client-sdk/recipes/schedule';

const SKIP_REASONS: ReadonlyMap<string, string> = new Map([
  ['missed', 'a later time was due'],
  ['late', 'too late'],
  ['paused', 'paused'],
]);

/** Covers the skew of the reader's clock, and the jitter of a short job. */
const LONG_RUN_MS_MIN = 10_000;

/** A job's problems, and then what it is doing. Never empty. */
export function jobStates(job: JobStatus, nowMs: number): string[] {
  const { problems, runs, isPaused, isRequested } = job;
  const states: string[] = problems.map(({ kind }) => (kind === 'noInstance' ? 'no instance' : kind));
  if (runs[0]?.outcome === 'running') states.push(isRunningLong(job, nowMs) ? 'running long' : 'running');
  if (runs[0]?.isCancelled === true && isOpen(runs[0])) states.push('cancelling');
  else if (runs[0]?.outcome === 'waiting') states.push('retry pending');
  if (isPaused) states.push('paused');
  if (isRequested) states.push('run requested');
  return states.length === 0 ? ['ok'] : states;
}

/** The names of a job's instances, with their expressions if those differ. Must be escaped. */
export function describeInstances({ instances, expressions }: JobStatus): string {
  if (expressions.length <= 1) return instances.join(', ');
  return expressions.map((each) => `${each.instances.join(', ')} with ${each.cron} (${each.timeZone})`).join('; ');
}

/** The latest run that was not skipped. */
export function lastRunOf({ runs }: JobStatus): JobRun | undefined {
  return runs.find(({ outcome }) => outcome !== 'skipped');
}

/** The outcome of a run. It can quote the stored record, so it must be escaped for display. */
export function describeRun(run: JobRun): string {
  const { reason, isManual, isRetry, interruptions } = run;
  const outcome = !run.isCancelled ? run.outcome : isOpen(run) ? 'cancelling' : 'cancelled';
  // Only a time that another expression has overridden is skipped with an error, which says so.
  const why = reason === undefined || run.error !== undefined ? '' : `: ${SKIP_REASONS.get(reason) ?? reason}`;
  const interrupted = interruptions ? `, interrupted ${interruptions === 1 ? 'once' : `${interruptions} times`}` : '';
  return `${outcome}${why}${isRetry ? ' (retry)' : isManual ? ' (manual)' : ''}${interrupted}`;
}

/**
 * Whether an attempt has been running for over twice as long as any success on record. That is no
 * problem in the sense of the alerts, because the run may just have more work.
 */
export function isRunningLong(job: JobStatus, nowMs: number): boolean {
  const longestMs = successDurations(job).at(-1) ?? Infinity;
  return (ageOf(job.runs[0], nowMs) ?? 0) > Math.max(LONG_RUN_MS_MIN, 2 * longestMs);
}

/**
 * How long a run took. For one that is running: its age, and the median of the job's successes.
 *
 * @param formatSpan - Formats a duration of a second or more.
 */
export function describeTook(job: JobStatus, run: JobRun, nowMs: number, formatSpan: (ms: number) => string): string {
  const format = (ms: number): string => (ms < 1_000 ? `${Math.round(ms)} ms` : formatSpan(ms));
  const ageMs = ageOf(run, nowMs);
  if (ageMs === undefined) return run.durationMs === undefined ? '' : format(run.durationMs);
  const durations = successDurations(job);
  const usualMs = durations[Math.floor(durations.length / 2)];
  return `${format(ageMs)} so far, ${usualMs === undefined ? 'no success on record' : `usually ${format(usualMs)}`}`;
}

function isOpen({ outcome }: JobRun): boolean {
  return outcome === 'running' || outcome === 'waiting';
}

function ageOf(run: JobRun | undefined, nowMs: number): number | undefined {
  return run?.outcome === 'running' && run.startedAt ? Math.max(0, nowMs - run.startedAt.getTime()) : undefined;
}

/** Shortest first. */
function successDurations({ runs }: JobStatus): number[] {
  return runs.flatMap((run) => (run.outcome === 'succeeded' ? (run.durationMs ?? []) : [])).sort((a, b) => a - b);
}
