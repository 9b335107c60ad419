/**
 * The rules behind `internal-problems.ts` that the console's summary needs too. This entry may
 * change in any release. It has no texts, because the console's first script contains all of it.
 */
export { dataSizeOf } from './inspect/problems/data-size.js';
export { indispensableVotersOf, toleratedFailuresOf } from './inspect/problems/peer-links.js';
export { isServing, majorityOf, memberStateOf, spareVotersOf, type MemberState } from './inspect/problems/quorum.js';
