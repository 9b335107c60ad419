/** Brings the jobs of `schedule` into a run that would end before their first time. */
import { posix } from 'node:path';
import { Schedules } from '@zkl/client-sdk';
import type { TestCluster } from '../test-cluster.ts';
import { WALL_START_MS, type Scheduler, type SeenJob } from './scheduler.ts';

/** As long as a job for midnight waits after the usual start. */
const LEAD_MS = 30_000;
/** The wall clock must stay in the past: see `WALL_START_MS`. */
const WALL_END_MS = Date.UTC(2025, 0, 1);
const RETRY_MS = 1_000;

/** How a run reaches its jobs. */
export interface JobPlan {
  readonly wallStartMs: number;
  /** The virtual times at which jobs are started with `runNow`, by path. */
  readonly manual: ReadonlyMap<string, number>;
}

/**
 * Plans a second run of a seed, if the first has ended before the time of a job. The start of the
 * clock moves only if no job was due, because the scenario may rely on the times of one that was.
 * The clock never jumps, which would expire what the application keeps by `Date`.
 */
export function planJobs(seed: number, jobs: ReadonlyMap<string, SeenJob>, endMs: number): JobPlan | undefined {
  const firstOf = (job: SeenJob, startMs = WALL_START_MS): number => job.after(startMs + job.sinceMs);
  const isDue = (job: SeenJob, startMs = WALL_START_MS): boolean => firstOf(job, startMs) <= startMs + endMs;
  const leadOf = ({ sinceMs }: SeenJob): number =>
    Math.min(LEAD_MS + Math.floor(sinceMs / 1_000) * 1_000, Math.ceil((sinceMs + endMs) / 2));
  const left = [...jobs.keys()].sort().map((path) => ({ path, ...jobs.get(path)! }));
  const unreached = left.filter((job) => !job.hasRun && !isDue(job) && firstOf(job) < Infinity);
  if (unreached.length === 0) return undefined;
  const turns = left.some((job) => isDue(job)) ? [] : unreached.filter((job) => firstOf(job) < WALL_END_MS);
  const chosen = turns[(seed - 1) % turns.length];
  const wallStartMs = chosen === undefined ? WALL_START_MS : firstOf(chosen) - leadOf(chosen);
  const manual = unreached.filter((job) => !isDue(job, wallStartMs)).map((job) => [job.path, leadOf(job)] as const);
  return { wallStartMs, manual: new Map(manual) };
}

/** Follows a plan in the background. A job that the scenario has paused stays paused. */
export function startJobs({ wallStartMs, manual }: JobPlan, scheduler: Scheduler, cluster: TestCluster): void {
  if (wallStartMs !== WALL_START_MS)
    scheduler.record(() => `the wall clock has started at ${new Date(wallStartMs).toISOString()}, before a job's time`);
  if (manual.size === 0) return;
  const client = cluster.client({ logger: false });
  const start = async (path: string, delayMs: number): Promise<void> => {
    await scheduler.world.sleep(delayMs);
    const [jobs, name] = [new Schedules(client, posix.dirname(path)), posix.basename(path)];
    try {
      const { isPaused, isRequested, runs } = await jobs.get(name);
      if (isPaused || isRequested || runs.length > 0) return;
      scheduler.record(() => `the job ${path} is not due in this run, so it is started with runNow`);
      await jobs.runNow(name);
    } catch {
      // A fault has hit the cluster, or has kept the job from being created.
      void start(path, RETRY_MS);
    }
  };
  for (const [path, atMs] of manual) void start(path, Math.max(0, atMs - scheduler.nowMs));
}
