/**
 * Reads scheduled jobs. Unlike `Schedules.list`, this needs no quorum, and uses the server's clock
 * to decide what is overdue.
 */
import { jobStates, readJob, RUNNERS, RUNNERS_DATA, SCHEDULES_PATH, statusOf } from '@zkl/client-sdk/internal';
import type { Client, JobStatus } from '@zkl/client-sdk/web';
import { count } from '../format.js';
import { serverNowMs } from '../frame/cluster-state.js';
import { LOCAL } from '../frame/connection.js';
import { childOf, nameOf } from '../paths.js';

const CONCURRENT_READS = 100;
/** Limits the work for a path that has many children, which need not be jobs. */
const CHILDREN_MAX = 10_000;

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
  const options = { ...LOCAL, signal };
  const read = async (path: string): Promise<Job[]> => {
    const znodes = await readJob(client, path, options);
    if (znodes === undefined) return [];
    const status = statusOf(nameOf(path), path, znodes, serverNowMs());
    return [{ ...status, path, states: jobStates(status) }];
  };
  const unread = (await Promise.all(paths.map((path) => candidatesAt(client, path, signal)))).flat();
  const jobs: Job[] = [];
  while (unread.length > 0) jobs.push(...(await Promise.all(unread.splice(0, CONCURRENT_READS).map(read))).flat());
  return jobs.sort((a, b) => Math.sign(b.problems.length) - Math.sign(a.problems.length));
}

async function candidatesAt(client: Client, path: string, signal: AbortSignal): Promise<string[]> {
  const options = { ...LOCAL, signal };
  // A missing znode fails only its part of a multi-read, so a poll counts as no failed request.
  const { answers } = await client.multiRead([{ exists: path }, { get: childOf(path, RUNNERS) }], options);
  const [own, queue] = answers;
  if (own.kind === 'failed') throw own.error;
  if (!own.stat) return [];
  if (queue.kind === 'node' && queue.node.text() === RUNNERS_DATA) return [path];
  if (own.stat.numChildren > CHILDREN_MAX)
    throw new Error(`${path} has over ${count(CHILDREN_MAX)} children. Run zkl schedules instead.`);
  const paths: string[] = [];
  for await (const { name } of client.children(path, options)) paths.push(childOf(path, name));
  return paths;
}
