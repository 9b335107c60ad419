/**
 * The rules by which a server finds deadlocks and the problems of scheduled jobs. It must not load
 * the client, because loading blocks the leader's event loop.
 *
 * Only `@zkl/server` may import it. That requires the exact version of the client, so even a patch
 * release may change it.
 */
export { findCycles, withoutStandbys } from './inspect/deadlocks.ts';
export { readJob } from './recipes/schedule/record/job-znodes.ts';
export { jobStatusOf } from './recipes/schedule/admin/job-status.ts';
