import { copyOptions } from '../../../base/options/call-arguments.ts';
import type { CallOptions } from '../../../base/api/call-options.ts';
import { isZklError } from '../../../base/api/zkl-error.ts';
import type { Calls } from '../../../client/api/calls.ts';
import { readJob } from '../record/job-znodes.ts';
import { jobStatusOf, type JobStatus } from './job-status.ts';

/** How many znodes are read concurrently. */
const READS_MAX = 100;

/** All jobs below `parent` at any depth, sorted by their names, which are relative paths. */
export async function findJobs(
  calls: Pick<Calls, 'multiRead' | 'children'>,
  parent: string,
  options: CallOptions,
): Promise<JobStatus[]> {
  const prefix = parent === '/' ? '/' : `${parent}/`;
  const unread: string[] = [];
  const jobs: JobStatus[] = [];
  const list = async (folder: string): Promise<void> => {
    try {
      for await (const { name, stat } of calls.children(folder, { ...copyOptions(options), withStat: true })) {
        if (stat?.numChildren) unread.push(`${folder === '/' ? '' : folder}/${name}`);
      }
    } catch (error) {
      if (!isZklError(error, 'NO_NODE')) throw error;
    }
  };
  const read = async (path: string): Promise<void> => {
    const znodes = await readJob(calls, path, options);
    if (znodes !== undefined && !znodes.isUnmarked) {
      jobs.push(jobStatusOf(path.slice(prefix.length), path, znodes, Date.now()));
      if (!znodes.isFolder) return;
    }
    await list(path);
  };
  await list(parent);
  while (unread.length > 0) await Promise.all(unread.splice(0, READS_MAX).map(read));
  return jobs.sort((a, b) => (a.name < b.name ? -1 : 1));
}
