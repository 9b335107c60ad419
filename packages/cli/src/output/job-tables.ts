import {
  describeInstances,
  describeRun,
  describeTook,
  isRunningLong,
  jobStates,
  lastRunOf,
} from '@zkl/console/internal';
import type { JobRun, JobStatus } from '@zkl/client-sdk/recipes/schedule';
import { escapeName } from './format-value.ts';
import type { JsonObject } from './output.ts';
import { formatSpan } from './session-tables.ts';
import type { Style } from './style.ts';
import { formatTable } from './table.ts';

/** The table of `zkl schedules`. @param columns - The maximum width; undefined: unlimited. */
export function formatJobs(jobs: readonly JobStatus[], style: Style, columns?: number): string {
  const head = ['job', 'state', 'schedule', 'next', 'instances', 'last run', 'outcome', 'took'];
  const rows = jobs.map((job) => {
    const last = lastRunOf(job);
    return [
      escapeName(job.name),
      showState(job, style),
      showExpression(job),
      formatTime(job.nextAt),
      String(job.instances.length),
      formatTime(last?.scheduledAt),
      last === undefined ? '' : escapeName(describeRun(last)),
      showDuration(job, last),
    ];
  });
  return formatTable(head, rows, style, { columns, optional: ['took', 'schedule', 'instances', 'last run', 'next'] });
}

/** One job with its runs. Their errors follow the table, because they are too long for a column. */
export function formatJob(job: JobStatus, style: Style, columns?: number): string {
  const fact = (label: string, text: string): string => `${style.quiet(label.padEnd(13))} ${text || 'none'}`;
  const head = ['scheduled for', 'outcome', 'attempts', 'instance', 'started', 'took', 'skipped until'];
  const rows = job.runs.map((run) => [
    formatTime(run.scheduledAt),
    escapeName(describeRun(run)),
    String(run.attempts || ''),
    escapeName(run.instance ?? ''),
    formatTime(run.startedAt),
    showDuration(job, run),
    formatTime(run.until),
  ]);
  const repair = (time: Date): string => {
    const latest = job.runs.find(({ scheduledAt }) => scheduledAt.getTime() === time.getTime());
    return latest?.outcome === 'succeeded' ? ' (repaired by a retry)' : '';
  };
  const errors = job.runs.flatMap(({ scheduledAt, error }) =>
    error === undefined
      ? []
      : `${style.quiet(`error for ${formatTime(scheduledAt)}${repair(scheduledAt)}:`)} ${escapeName(error)}`,
  );
  return [
    fact('job', escapeName(job.name)),
    fact('state', showState(job, style)),
    fact('schedule', showExpression(job)),
    fact('next', formatTime(job.nextAt)),
    fact('last success', formatTime(job.lastSuccessAt)),
    fact('instances', escapeName(describeInstances(job))),
    ...job.problems.map(({ message }) => fact('problem', style.bad(escapeName(message)))),
    rows.length === 0
      ? 'no runs on record'
      : formatTable(head, rows, style, { columns, optional: ['started', 'skipped until', 'attempts'] }),
    // A time and its retry often fail with the same error.
    ...new Set(errors),
  ].join('\n');
}

/** One line for each problem of a job. */
export function formatProblems({ name, problems }: JobStatus, style: Style): string[] {
  return problems.map(({ message }) => style.bad(escapeName(`${name}: ${message}`)));
}

/** A line for a run that may hang, because a narrow table has no column for its age. */
export function formatLongRun(job: JobStatus, style: Style): string[] {
  if (!isRunningLong(job, Date.now())) return [];
  return [style.warn(`${escapeName(job.name)}: running for ${showDuration(job, job.runs[0])}`)];
}

/** Times become ISO 8601 strings, and missing values null. */
export function jsonJob(job: JobStatus): JsonObject {
  return JSON.parse(JSON.stringify(job, (_, value: unknown) => value ?? null)) as JsonObject;
}

function showState(job: JobStatus, style: Style): string {
  const text = jobStates(job, Date.now()).join(', ');
  if (job.problems.length > 0) return style.bad(text);
  if (job.isPaused || isRunningLong(job, Date.now())) return style.warn(text);
  return job.runs[0]?.outcome === 'running' ? text : style.good(text);
}

function showExpression({ cron, timeZone }: JobStatus): string {
  return cron === undefined ? '' : escapeName(`${cron} (${timeZone})`);
}

export function formatTime(time: Date | undefined): string {
  return time?.toISOString().replace(/\.\d+/, '') ?? '';
}

function showDuration(job: JobStatus, run: JobRun | undefined): string {
  return run === undefined ? '' : describeTook(job, run, Date.now(), formatSpan);
}
