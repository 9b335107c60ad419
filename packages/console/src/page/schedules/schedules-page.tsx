import { messageOf } from '../format.ts';
import { may } from '../app-shell/connection.ts';
import { route } from '../app-shell/router.ts';
import { JobDetails } from './job-details.tsx';
import { JobList } from './job-list.tsx';
import { useJobs } from './use-jobs.ts';

/** The address has the path of a job, or of a parent of jobs. */
export function SchedulesPage() {
  const { path } = route.value;
  return <JobsAt key={path} path={path === '/' ? undefined : path} />;
}

function JobsAt({ path }: { readonly path: string | undefined }) {
  const { value: jobs, error } = useJobs(path);
  const job = jobs?.find((each) => each.path === path);
  return (
    <main class="page schedules">
      {error !== undefined && <p class="notice spaced">The jobs could not be read: {messageOf(error)}</p>}
      {job ? <JobDetails job={job} /> : <JobList path={path} jobs={jobs} isStale={error !== undefined} />}
      <p class="footnote">Times are in UTC.{!may('read', path ?? '/') && ' Only jobs within your grants are shown.'}</p>
    </main>
  );
}
