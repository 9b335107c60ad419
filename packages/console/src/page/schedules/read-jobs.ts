/**
 * Reads scheduled jobs. Unlike `Schedules.list`, this needs no quorum, and uses the server's clock
 * to decide what is overdue.
 */
import {
  listJobs,
  readJob,
  RUNNERS_ZNODE,
  RUNNERS_DATA,
  SCHEDULES_PATH,
  jobStatusOf,
} from '@zkl/client-sdk/internal/tools';
import type { Client, JobStatus } from '@zkl/client-sdk/web';
import { isRunningLong, jobStates } from '../../texts/job-summary.ts';
import { serverNowMs } from '../app-shell/cluster-state.ts';
import { LOCAL } from '../app-shell/connection.ts';
import { childOf, nameOf, parentOf } from '../znode-paths.ts';

export interface Job extends JobStatus {
  readonly path: string;
  readonly states: readonly string[];
  readonly isRunningLong: boolean;
}

/**
 * Jobs with problems come first, and then those that may hang.
 *
 * @param path - That of a job, or of a parent of jobs. Undefined for all that the caller may read.
 */
export async function readJobs(client: Client, path: string | undefined, signal: AbortSignal): Promise<Job[]> {
  const own = path === undefined ? undefined : await jobAt(client, path, signal);
  if (own !== undefined) return [own];
  const { jobs } = await listJobs(client, path, { ...LOCAL, signal }, serverNowMs);
  const urgencyOf = (job: Job): number => (job.problems.length > 0 ? 2 : Number(job.isRunningLong));
  return jobs.map((job) => toJob(job, job.path)).sort((a, b) => urgencyOf(b) - urgencyOf(a));
}

async function jobAt(client: Client, path: string, signal: AbortSignal): Promise<Job | undefined> {
  const options = { ...LOCAL, signal };
  // A missing znode fails only its part of a multi-read, so a poll counts as no failed request.
  const { answers } = await client.multiRead([{ exists: path }, { get: childOf(path, RUNNERS_ZNODE) }], options);
  const [own, queue] = answers;
  if (own.kind === 'failed') throw own.error;
  if (queue.kind !== 'node' || queue.node.text() !== RUNNERS_DATA) return undefined;
  const znodes = await readJob(client, path, options);
  // As in the list of all jobs, because jobs with different parents may have the same name.
  const name = parentOf(path) === SCHEDULES_PATH ? nameOf(path) : path;
  return znodes && toJob(jobStatusOf(name, path, znodes, serverNowMs()), path);
}

function toJob(status: JobStatus, path: string): Job {
  const nowMs = serverNowMs();
  return { ...status, path, states: jobStates(status, nowMs), isRunningLong: isRunningLong(status, nowMs) };
}
