/**
 * How the command line and the console decide what is wrong with a cluster. This entry may change
 * in any release. It is separate from `internal.ts`, so that adapters do not bundle its texts.
 */
export { pageOf, PROBLEMS, type ProblemName } from './inspect/problems/catalog.js';
export type { ClusterFacts, MemberFacts } from './inspect/problems/facts.js';
export { notCheckedOf, type NotChecked } from './inspect/problems/not-checked.js';
export { observationsOf, serverNotesOf } from './inspect/problems/observations.js';
export { indispensableVotersOf, toleratedFailuresOf } from './inspect/problems/peer-links.js';
export { findProblems, type Problem } from './inspect/problems/find-problems.js';
export { readDataFacts, readOverview, type FullOverview } from './inspect/problems/read-facts.js';
export { THRESHOLDS } from './inspect/problems/thresholds.js';
export { INVISIBLE, shellQuote } from './inspect/shell-quote.js';
export { errorPartsOf } from './transport/errors/error-parts.js';
