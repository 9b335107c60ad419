/**
 * Reads scheduled jobs. Unlike `Schedules.list`, this needs no quorum, and uses the server's clock
 * to decide what is overdue.
 */
import {
  findJobs,
  jobStates,
  readJob,
  RUNNERS,
  RUNNERS_DATA,
  SCHEDULES_PATH,
  statusOf,
} from '@zkl/client-sdk/internal';
import type { Client, JobStatus } from '@zkl/client-sdk/web';
import { count } from '../format.js';
import { serverNowMs } from '../frame/cluster-state.js';
import { LOCAL } from '../frame/connection.js';
import { childOf, nameOf } from '../paths.js';

/** Limits the work for a path that has many descendants, which need not be jobs. */
const ZNODES_MAX = 20_000;

export interface Job extends JobStatus {
  readonly path: string;
  readonly states: readonly string[];
}

/** Where the jobs are by default, for a caller that may read `root`, and may use it as a chroot. */
export function defaultPathIn(root: string): string {
  const name = nameOf(SCHEDULES_PATH);
  return root.split('/').includes(name) ? root : childOf(root, name);
}

/** Each path is that of a job, or of a parent of jobs. Jobs with problems come first. */
export async function readJobs(client: Client, paths: readonly string[], signal: AbortSignal): Promise<Job[]> {
  const jobs = (await Promise.all(paths.map((path) => jobsAt(client, path, signal)))).flat();
  return jobs.sort((a, b) => Math.sign(b.problems.length) - Math.sign(a.problems.length));
}

async function jobsAt(client: Client, path: string, signal: AbortSignal): Promise<Job[]> {
  const options = { ...LOCAL, signal };
  // A missing znode fails only its part of a multi-read, so a poll counts as no failed request.
  const { answers } = await client.multiRead([{ exists: path }, { get: childOf(path, RUNNERS) }], options);
  const [own, queue] = answers;
  if (own.kind === 'failed') throw own.error;
  if (!own.stat) return [];
  if (queue.kind === 'node' && queue.node.text() === RUNNERS_DATA) {
    const znodes = await readJob(client, path, options);
    return znodes === undefined ? [] : [toJob(statusOf(nameOf(path), path, znodes, serverNowMs()), path)];
  }
  let znodeCount = 0;
  const onFolder = (childCount: number): void => {
    znodeCount += childCount;
    if (znodeCount > ZNODES_MAX)
      throw new Error(`${path} has over ${count(ZNODES_MAX)} znodes. Run zkl schedules instead.`);
  };
  onFolder(own.stat.numChildren);
  const jobs = await findJobs(client, path, { options, now: serverNowMs, onFolder });
  return jobs.map((job) => toJob(job, childOf(path, job.name)));
}

function toJob(status: JobStatus, path: string): Job {
  return { ...status, path, states: jobStates(status) };
}
