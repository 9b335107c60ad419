import type { Overview } from '@zkl/client-sdk/inspect';
import { readDataFacts, readOverview } from '@zkl/client-sdk/internal/facts';
import { Info, TriangleAlert } from 'lucide';
import type { ComponentChildren } from 'preact';
import type { ProblemName } from '../../status/problem-catalog.ts';
import { findProblems, type Problem } from '../../status/find-problems.ts';
import { escapeControls, messageOf, plural } from '../format.ts';
import { usePolled } from '../app-shell/poll-while-visible.ts';
import { serverNowMs } from '../app-shell/cluster-state.ts';
import { readableRoots } from '../app-shell/connection.ts';
import { outage } from '../app-shell/connection-heartbeat.ts';
import { linkTo } from '../app-shell/view-links.ts';
import { lockSourceOf } from '../locks/lock-source.ts';
import { readLocks } from '../locks/read-locks.ts';
import { useJobs } from '../schedules/use-jobs.ts';
import { Icon } from '../ui/icon.tsx';
import { notesOf } from './health.ts';

const LOCKS_INTERVAL_MS = 3_000;
const PATHS_SHOWN_MAX = 4;
const REPORTS_INTERVAL_MS = 2_000;
const DATA_INTERVAL_MS = 10_000;
/** The page shows these from the lists that its other views read, with a link to the view. */
const WITH_OWN_VIEW: readonly ProblemName[] = ['ZklDeadlock', 'ZklJobFailed', 'ZklJobUnhealthy'];

function listPaths(paths: readonly string[]): string {
  const shown = escapeControls(paths.slice(0, PATHS_SHOWN_MAX).join(', '));
  return paths.length > PATHS_SHOWN_MAX ? `${shown} and ${paths.length - PATHS_SHOWN_MAX} more` : shown;
}

function useProblems(overview: Overview): Problem[] {
  const { value: full } = usePolled((client, signal) => readOverview(client, { signal }), REPORTS_INTERVAL_MS, []);
  const { value: data = '' } = usePolled(
    (client, signal) => readDataFacts(client, 0, { signal }),
    DATA_INTERVAL_MS,
    [],
  );
  return findProblems({ ...overview, reports: full?.reports ?? [], data }).filter(
    ({ name }) => !WITH_OWN_VIEW.includes(name),
  );
}

/** What needs an operator: in the cluster, its locks and its scheduled jobs. */
export function Warnings({ overview }: { readonly overview: Overview }) {
  const found = useProblems(overview);
  const warnings = notesOf(overview, found);
  const roots = readableRoots.value;
  const { value: locks } = usePolled(
    (client, signal) => readLocks(lockSourceOf(client), { roots, contended: true, nowMs: serverNowMs(), signal }),
    LOCKS_INTERVAL_MS,
    [roots],
  );
  // Without a leader, the holders may be long gone.
  const rows = overview.leaderId === 0 ? [] : (locks?.rows ?? []);
  const deadlocked = rows.flatMap(({ lock, problem }) => (problem === 'deadlock' ? lock.path : []));
  const stuck = new Set(rows.flatMap(({ group, problem }) => (problem === 'stuck' ? (group ?? []) : [])));
  const { value: jobs = [], error: jobsError } = useJobs();
  const troubled = jobs.flatMap(({ name, problems, states }) =>
    problems.length > 0 ? `${name} (${states.join(', ')})` : [],
  );
  const long = jobs.flatMap(({ name, problems, isRunningLong }) =>
    isRunningLong && problems.length === 0 ? name : [],
  );
  if (long.length > 0) warnings.push([`scheduled jobs are running much longer than usual: ${listPaths(long)}`, 'warn']);
  if (jobsError !== undefined && outage.value === undefined)
    warnings.push([`the scheduled jobs could not be checked: ${messageOf(jobsError)}`, 'warn']);
  if (found.length + warnings.length + deadlocked.length + stuck.size + troubled.length === 0) return null;
  return (
    <ul class="card warnings" aria-label="Warnings">
      {found.map(({ name, severity, message, remedy, page }) => (
        <Warning tone={severity === 'critical' ? 'bad' : 'warn'}>
          {message}
          <small title={page}>
            {name}: {remedy}
          </small>
        </Warning>
      ))}
      {deadlocked.length > 0 && (
        <Warning tone="bad">
          Deadlock? The holders of {listPaths(deadlocked)} wait for each other.{' '}
          <a href={linkTo('locks')}>Show the holders</a>
        </Warning>
      )}
      {troubled.length > 0 && (
        <Warning tone="bad">
          Problems in {plural(troubled.length, 'scheduled job')}: {listPaths(troubled)}.{' '}
          <a href={linkTo('schedules')}>Show the jobs</a>
        </Warning>
      )}
      {stuck.size > 0 && (
        <Warning tone="warn">
          A handover of partitions is stuck in {listPaths([...stuck])}. <a href={linkTo('locks')}>Show the workers</a>
        </Warning>
      )}
      {warnings.map(([text, severity]) => (
        <li class={severity}>
          <Icon of={severity === 'plain' ? Info : TriangleAlert} /> <p>{escapeControls(text)}</p>
        </li>
      ))}
    </ul>
  );
}

const Warning = ({ tone, children }: { readonly tone: 'bad' | 'warn'; readonly children: ComponentChildren }) => (
  <li class={tone}>
    <Icon of={TriangleAlert} /> <p>{children}</p>
  </li>
);
