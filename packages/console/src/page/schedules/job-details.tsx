import type { JobRun } from '@zkl/client-sdk/web';
import { describeInstances } from '../../texts/job-summary.ts';
import { escapeControls, escapeLines } from '../format.ts';
import { may } from '../app-shell/connection.ts';
import { Empty } from '../ui/empty-state.tsx';
import { Fact } from '../ui/fact.tsx';
import { PathLink } from '../ui/path-link.tsx';
import { TableHead } from '../ui/table-head.tsx';
import { JobActions } from './job-actions.tsx';
import { durationOf, Expression, Outcome, State, Time, TimeFromNow } from './job-facts.tsx';
import type { Job } from './read-jobs.ts';

export const JobDetails = ({ job }: { readonly job: Job }) => (
  <>
    <div class="head">
      <div>
        <h1>{escapeControls(job.name)}</h1>
        <p class="lead">
          <State job={job} /> <PathLink path={job.path} />
        </p>
      </div>
      {may('write', job.path) && <JobActions job={job} />}
    </div>
    {job.problems.map(({ kind, message }) => (
      <p key={kind} class="notice spaced job-problem">
        {escapeLines(message)}
      </p>
    ))}
    <dl class="card job-facts">
      <Fact name="Schedule">
        <Expression job={job} />
      </Fact>
      <Fact name="Next run">
        <TimeFromNow at={job.nextAt} />
      </Fact>
      <Fact name="Last success">
        <TimeFromNow at={job.lastSuccessAt} />
      </Fact>
      <Fact name="Instances">{escapeControls(describeInstances(job)) || 'none'}</Fact>
    </dl>
    <section class="card job-table" tabindex={0} aria-label="Recent runs">
      {job.runs.length === 0 ? <Empty title="No run is on record" /> : <RunTable job={job} />}
    </section>
  </>
);

const RunTable = ({ job }: { readonly job: Job }) => (
  <table>
    <TableHead columns={['Scheduled for', 'Outcome', 'Attempts', 'Instance', 'Started', 'Took']} />
    {job.runs.map((run) => (
      <RunRows job={job} run={run} />
    ))}
  </table>
);

const RunRows = ({ job, run }: { readonly job: Job; readonly run: JobRun }) => (
  <tbody>
    <tr>
      <td>
        <Time at={run.scheduledAt} />
        {run.until && run.until > run.scheduledAt && (
          <>
            {' '}
            to <Time at={run.until} />
          </>
        )}
      </td>
      <td>
        <Outcome run={run} />
      </td>
      <td data-label="Attempts">{run.attempts || ''}</td>
      <td data-label="Instance" class="job-instance">
        {escapeControls(run.instance ?? '')}
      </td>
      <td data-label="Started">{run.startedAt && <Time at={run.startedAt} />}</td>
      <td data-label="Took">{durationOf(job, run)}</td>
    </tr>
    {run.error !== undefined && (
      <tr>
        <td class="job-error" colSpan={6}>
          {escapeLines(run.error)}
        </td>
      </tr>
    )}
  </tbody>
);
