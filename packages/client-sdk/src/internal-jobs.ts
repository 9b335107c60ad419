/**
 * The rules by which a server finds deadlocks and the problems of scheduled jobs. This entry may
 * change in any release. It is separate from `internal.ts`, because loading blocks the leader's
 * event loop.
 */
export { findCycles, withoutStandbys } from './inspect/deadlocks.js';
export { readJob } from './recipes/schedule/record/job-znodes.js';
export { jobStatusOf } from './recipes/schedule/admin/job-status.js';
