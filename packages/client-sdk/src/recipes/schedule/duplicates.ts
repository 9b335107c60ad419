/**
 * Two calls of `schedule` for one job take turns like any two instances, and each run is recorded
 * as a success. On one client that is a mistake: a copied name, or a hot reload, after which the
 * old code would keep running unnoticed.
 */
import type { Drain } from '../../engine/work/drain.js';
import { internalsOf } from '../internal/internals-of.js';
import type { JobSettings } from './settings.js';

/** By the drain of a client, the paths of its open jobs. */
type OpenJobs = WeakMap<Drain, Set<{ readonly path: string }>>;

/** Global, because a reload may evaluate this module again as well. */
const OPEN_JOBS = Symbol.for('zkl.openJobs');

/** Reports a job that its client already has. Call the result when the job is closed. */
export function trackJob(client: object, { name, path }: JobSettings): () => void {
  const { drain, diagnostics } = internalsOf(client);
  const all = ((globalThis as { [OPEN_JOBS]?: OpenJobs })[OPEN_JOBS] ??= new WeakMap());
  const jobs = all.get(drain) ?? new Set();
  if (!drain.closing.aborted && [...jobs].some((job) => job.path === path))
    diagnostics.report(
      { event: 'duplicate_schedule', path },
      `This client already schedules the job ${name}, so the old and the new function take turns. Give each job its own name. After a hot reload, close the old client before you create one: void globalThis.zkl?.close()`,
    );
  const own = { path };
  all.set(drain, jobs.add(own));
  return () => void jobs.delete(own);
}
