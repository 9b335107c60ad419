/**
 * A long run, an outage or the session of a killed instance keeps the record of a job that has been
 * left out of the lists. If the job returns, the times at which no instance had it must not run.
 */
import type { JobInstance, Pause } from './job-znodes.js';

/**
 * The period from when the last instance dropped the job until the first one had it again. Only
 * registered instances count, each with its latest absence. Their durations are measured on steady
 * clocks, back from a time of the leader, so their wall clocks play no part.
 */
export function offPeriodOf(instances: readonly JobInstance[]): Pause | undefined {
  const listedAt = ({ stat, onMs = 0 }: JobInstance): number => stat.ctime - onMs;
  const drops = instances.flatMap((each) => (each.offMs === undefined ? [] : [listedAt(each) - each.offMs]));
  if (drops.length === 0) return undefined;
  const [from, until] = [Math.max(...drops), Math.min(...instances.map(listedAt))];
  return from < until ? { from, until } : undefined;
}
