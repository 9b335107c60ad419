/** The words in which the command line and the console describe a scheduled job. */
import type { JobRun, JobStatus } from '../recipes/schedule/status.js';

const SKIP_REASONS: ReadonlyMap<string, string> = new Map([
  ['missed', 'a later time was due'],
  ['late', 'too late'],
  ['paused', 'paused'],
]);

/** A job's problems, and then what it is doing. Never empty. */
export function jobStates({ problems, runs, isPaused, isRequested }: JobStatus): string[] {
  const states: string[] = problems.map(({ kind }) => (kind === 'noInstance' ? 'no instance' : kind));
  if (runs[0]?.outcome === 'running') states.push('running');
  if (runs[0]?.outcome === 'waiting') states.push('retry pending');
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
export function describeRun({ outcome, reason, isManual, isRetry }: JobRun): string {
  const why = reason === undefined ? '' : `: ${SKIP_REASONS.get(reason) ?? reason}`;
  return `${outcome}${why}${isRetry ? ' (retry)' : isManual ? ' (manual)' : ''}`;
}
