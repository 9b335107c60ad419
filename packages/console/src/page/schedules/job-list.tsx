import { SCHEDULES_PATH } from '@zkl/client-sdk/internal/tools';
import { lastRunOf } from '../../texts/job-summary.ts';
import { count, escapeControls, escapeLines, plural } from '../format.ts';
import { linkTo } from '../app-shell/view-links.ts';
import { navigate } from '../app-shell/router.ts';
import { useKeptState } from '../app-shell/use-kept-state.ts';
import { Empty } from '../ui/empty-state.tsx';
import { Pager, usePaging } from '../ui/pager.tsx';
import { SearchField } from '../ui/search-field.tsx';
import { TableHead } from '../ui/table-head.tsx';
import { durationOf, Expression, Outcome, State, TimeFromNow } from './job-facts.tsx';
import type { Job } from './read-jobs.ts';

const PAGE_SIZE = 50;

interface JobListProps {
  /** Undefined for all jobs. */
  readonly path: string | undefined;
  readonly jobs: readonly Job[] | undefined;
  readonly isStale: boolean;
}

export function JobList({ path, jobs, isStale }: JobListProps) {
  const [filter, setFilter] = useKeptState('filter', '');
  const paging = usePaging<number>(filter);
  const matching = jobs?.filter(({ name }) => name.toLowerCase().includes(filter.toLowerCase())) ?? [];
  const start = paging.cursor ?? 0;
  const end = start + PAGE_SIZE;
  return (
    <>
      <div class="head">
        <div>
          <h1>{jobs?.length && !isStale ? titleOf(jobs) : 'Schedules'}</h1>
          <p class="lead">Problems come first. Open a job for its runs and actions.</p>
        </div>
        <input
          aria-label="Parent path"
          placeholder="Parent path"
          defaultValue={path}
          onKeyDown={({ key, currentTarget }) =>
            key === 'Enter' && navigate('schedules', pathOf(currentTarget.value.trim(), jobs))
          }
        />
        <SearchField label="Filter by name" initial={filter} onSearch={setFilter} />
      </div>
      {matching.length > 0 && <JobTable jobs={matching.slice(start, end)} />}
      {jobs && matching.length === 0 && (
        <div class="card">
          {jobs.length > 0 ? (
            <Empty title="No job matches" />
          ) : (
            <Empty title={`No job is scheduled${path === undefined ? '' : ` at ${escapeControls(path)}`}`}>
              Try <code>zkl schedule demo --cron '* * * * *' -- date</code>.
            </Empty>
          )}
        </div>
      )}
      <Pager paging={paging} next={end < matching.length ? end : undefined} />
    </>
  );
}

/** The list leaves out the default parent, so a name may start with the part below it. */
function pathOf(text: string, jobs: readonly Job[] = []): string {
  const below = `${SCHEDULES_PATH}/${text}`;
  return jobs.some(({ path }) => path.startsWith(`${below}/`)) ? below : text.replace(/^\/?/, '/');
}

function titleOf(jobs: readonly Job[]): string {
  const troubled = jobs.filter(({ problems }) => problems.length > 0).length;
  const long = jobs.filter(({ isRunningLong }) => isRunningLong).length;
  const note = long === 0 ? '' : `, ${count(long)} running long`;
  return `${plural(jobs.length, 'job')}, ${troubled === 0 ? 'none' : count(troubled)} with problems${note}.`;
}

const JobTable = ({ jobs }: { readonly jobs: readonly Job[] }) => (
  <section class="card job-table" tabindex={0} aria-label="Jobs">
    <table>
      <TableHead columns={['Job', 'State', 'Schedule', 'Next run', 'Last run', 'Outcome', 'Instances']} />
      {jobs.map((job) => (
        <JobRows key={job.path} job={job} />
      ))}
    </table>
  </section>
);

function JobRows({ job }: { readonly job: Job }) {
  const last = lastRunOf(job);
  return (
    <tbody>
      <tr>
        <td class="job-name">
          <a href={linkTo('schedules', job.path)} title={escapeControls(job.path)}>
            {escapeControls(job.name)}
          </a>
        </td>
        <td>
          <State job={job} />
        </td>
        <td data-label="Schedule">
          <Expression job={job} />
        </td>
        <td data-label="Next run">
          <TimeFromNow at={job.nextAt} />
        </td>
        <td data-label="Last run">
          <TimeFromNow at={last?.scheduledAt} />
        </td>
        <td data-label={last && 'Outcome'}>
          {last && <Outcome run={last} />} <small>{last && durationOf(job, last)}</small>
        </td>
        <td data-label="Instances">{count(job.instances.length)}</td>
      </tr>
      {job.problems.map(({ kind, message }) => (
        <tr key={kind}>
          <td class="job-error" colSpan={7}>
            {escapeLines(message)}
          </td>
        </tr>
      ))}
    </tbody>
  );
}
