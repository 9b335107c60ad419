/**
 * Two calls of `schedule` for one job take turns like any two instances, and each run is recorded
 * as a success. On one client that is a mistake: a copied name, or a hot reload, after which the
 * old code would keep running unnoticed.
 */
import { badArguments } from '../../../base/options/validate.ts';
import type { Drain } from '../../../engine/work/shutdown-drain.ts';
import { drainOf } from '../../internal/internals-of.ts';
import type { JobSettings } from '../job-settings.ts';

/** By the drain of a client, the paths of its open jobs. */
type OpenJobs = WeakMap<Drain, Set<string>>;

/** Global, because a reload may evaluate this module again as well. */
const OPEN_JOBS = Symbol.for('zkl.jobPaths');

/**
 * Reserves a job's path in its client. Returns the function that frees it, once.
 *
 * @throws {@link BadArgumentsError} if the client already has that job.
 */
export function reserveJob(client: object, { name, path }: Pick<JobSettings, 'name' | 'path'>): () => void {
  const drain = drainOf(client);
  if (drain.closing.aborted) return () => undefined;
  const all = ((globalThis as { [OPEN_JOBS]?: OpenJobs })[OPEN_JOBS] ??= new WeakMap());
  const jobs = all.get(drain) ?? new Set();
  if (jobs.has(path))
    throw badArguments(
      `This client already schedules ${name}`,
      'Give each job its own name, or close the other first. After a hot reload, close the old client and create a new one: void globalThis.zkl?.close()',
      path,
    );
  all.set(drain, jobs.add(path));
  let isReserved = true;
  return () => {
    if (isReserved) jobs.delete(path);
    isReserved = false;
  };
}
