/**
 * How `zkl status` and the console decide what is wrong with a cluster, and what they say about it.
 *
 * Only `@zkl/cli` may import it, and only on demand, because of its texts. The command line
 * requires the exact version of this package, so even a patch release may change it.
 */
export { pageOf, PROBLEMS, type ProblemName } from './status/problem-catalog.ts';
export type { ClusterFacts, MemberFacts } from './status/cluster-facts.ts';
export { findProblems, type Problem } from './status/find-problems.ts';
export { notCheckedOf, type NotChecked } from './status/unchecked-problems.ts';
export { observationsOf, serverNotesOf } from './status/diagnostic-notes.ts';
export { indispensableVotersOf, toleratedFailuresOf } from './status/election-failure-tolerance.ts';
