/** The facts that both the list and a job's own view show. */
import type { JobRun } from '@zkl/client-sdk/web';
import { describeRun, describeTook } from '../../texts/job-summary.ts';
import { ago, duration, escapeControls, shortDuration } from '../format.ts';
import { serverNowMs } from '../app-shell/cluster-state.ts';
import type { Job } from './read-jobs.ts';

const TONES: Readonly<Record<JobRun['outcome'], string>> = {
  succeeded: 'good',
  failed: 'bad',
  waiting: 'warn',
  skipped: 'quiet',
  running: '',
};

export function State({ job }: { readonly job: Job }) {
  const outcome = job.runs[0]?.outcome;
  const isDelayed = job.isPaused || job.isRunningLong || outcome === 'waiting';
  const usualTone = outcome === 'running' ? '' : 'good';
  const tone = job.problems.length > 0 ? 'bad' : isDelayed ? 'warn' : usualTone;
  return <span class={`session-state ${tone}`}>{job.states.join(', ')}</span>;
}

export const Expression = ({ job }: { readonly job: Job }) => (
  <>
    <code>{escapeControls(job.cron ?? '')}</code> <small>{escapeControls(job.timeZone ?? 'unknown')}</small>
  </>
);

export const Outcome = ({ run }: { readonly run: JobRun }) => (
  <span class={TONES[run.outcome]}>{escapeControls(describeRun(run))}</span>
);

/**
 * A time in UTC, as in the problems and on the command line. Its tooltip has the browser's zone.
 */
export const Time = ({ at }: { readonly at: Date }) => (
  <time title={at.toString()}>{at.toISOString().replace(/T(.*)\..*/, ' $1 UTC')}</time>
);

export function TimeFromNow({ at }: { readonly at: Date | undefined }) {
  if (at === undefined) return <span class="quiet">none</span>;
  const [atMs, nowMs] = [at.getTime(), serverNowMs()];
  return (
    <>
      <Time at={at} /> <small>{atMs > nowMs ? `in ${shortDuration(atMs - nowMs)}` : ago(atMs, nowMs)}</small>
    </>
  );
}

export const durationOf = (job: Job, run: JobRun): string => describeTook(job, run, serverNowMs(), duration);
