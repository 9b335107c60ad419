import { useRef } from 'preact/hooks';
import { usePolled, type Polled } from '../app-shell/poll-while-visible.ts';
import { readableRoots } from '../app-shell/connection.ts';
import { readJobs, type Job } from './read-jobs.ts';

const JOB_INTERVAL_MS = 1_000;
/** For a list, the server scans its table of znodes. */
const LIST_INTERVAL_MS_MIN = 3_000;
/** Each job takes one read, so this limits a page to 50 reads per second on average. */
const INTERVAL_MS_PER_JOB = 20;

/** Polls the job at a path, or the jobs below it. Default: all that the caller may read. */
export function useJobs(path?: string): Polled<readonly Job[]> {
  const roots = readableRoots.value;
  const intervalMs = useRef(JOB_INTERVAL_MS);
  return usePolled(
    async (client, signal) => {
      const jobs = await readJobs(client, path, signal);
      intervalMs.current = jobs.some((job) => job.path === path)
        ? JOB_INTERVAL_MS
        : Math.max(LIST_INTERVAL_MS_MIN, jobs.length * INTERVAL_MS_PER_JOB);
      return jobs;
    },
    () => intervalMs.current,
    [roots, path],
  );
}
