/** Finds scheduled jobs with the server's own scan, so tools list what the metrics count. */
import { Consistency } from '@zkl/protocol/lean';
import { InspectService, type ListJobsResponse } from '@zkl/protocol/lean-inspect';
import type { CallOptions, ReadOptions } from '../base/api/call-options.ts';
import type { Client } from '../client/api/client.ts';
import type { Caller } from '../engine/caller.ts';
import { readJob, SCHEDULES_PATH } from '../recipes/schedule/record/job-znodes.ts';
import { jobStatusOf, type JobStatus } from '../recipes/schedule/admin/job-status.ts';

/** How many jobs are read concurrently. */
const READS_MAX = 100;

type ListOptions = CallOptions & Pick<ReadOptions, 'consistency'>;

interface JobListing {
  /** Sorted by path. */
  readonly jobs: readonly (JobStatus & { readonly path: string })[];
  /** The caller's grants may hide further jobs. */
  readonly isPartial: boolean;
}

/**
 * The jobs below `parent` that the caller may read, named by their relative paths.
 *
 * @param parent - Undefined for all jobs. Those outside `/schedules` are named by their full paths.
 * @param now - The clock that decides what is overdue.
 */
export async function listJobs(
  client: Client,
  parent: string | undefined,
  options: ListOptions,
  now: () => number,
): Promise<JobListing> {
  const { paths, isPartial } = await listPaths(client, parent ?? '/', options);
  const prefix = parent === '/' ? parent : `${parent ?? SCHEDULES_PATH}/`;
  const read = async (path: string): Promise<JobListing['jobs']> => {
    const znodes = await readJob(client, path, options);
    const name = path.startsWith(prefix) ? path.slice(prefix.length) : path;
    return znodes === undefined ? [] : [{ ...jobStatusOf(name, path, znodes, now()), path }];
  };
  const found: JobListing['jobs'][] = [];
  while (paths.length > 0) found.push(...(await Promise.all(paths.splice(0, READS_MAX).map(read))));
  return { jobs: found.flat(), isPartial };
}

async function listPaths(
  client: Client,
  path: string,
  { consistency, ...options }: ListOptions,
): Promise<{ readonly paths: string[]; readonly isPartial: boolean }> {
  const { caller } = client as Client & { readonly caller: Caller };
  const read = { consistency: consistency === 'local' ? Consistency.LOCAL : Consistency.LINEARIZABLE };
  const method = InspectService.method.listJobs;
  const paths: string[] = [];
  for (let cursor = ''; ;) {
    const request = { path: caller.rooted(path), read, cursor };
    const page: ListJobsResponse = await caller.clusterAccess.read(
      { method, isNew: true, path, request: () => request, result: (reply) => reply },
      options,
    );
    paths.push(...page.paths.map((each) => caller.unrooted(each)));
    cursor = page.nextCursor;
    if (cursor === '') return { paths, isPartial: page.isPartial };
  }
}
