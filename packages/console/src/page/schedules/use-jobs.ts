import { useRef } from 'preact/hooks';
import { usePolled, type Polled } from '../frame/activity.js';
import { readableRoots } from '../frame/connection.js';
import { defaultPathIn, readJobs, type Job } from './read-jobs.js';

const INTERVAL_MS_MIN = 1_000;
/** Each job takes one read, so this limits a page to 50 reads per second on average. */
const INTERVAL_MS_PER_JOB = 20;

/** Polls the job at a path, or the jobs below it. Default: those at the caller's default paths. */
export function useJobs(path?: string): Polled<readonly Job[]> {
  const roots = readableRoots.value;
  const jobCount = useRef(0);
  return usePolled(
    async (client, signal) => {
      const jobs = await readJobs(client, path === undefined ? roots.map(defaultPathIn) : [path], signal);
      jobCount.current = jobs.length;
      return jobs;
    },
    () => Math.max(INTERVAL_MS_MIN, jobCount.current * INTERVAL_MS_PER_JOB),
    [roots, path],
  );
}
