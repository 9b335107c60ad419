/**
 * The rules behind `internal-problems.ts` that summaries of a cluster need too. This entry may
 * change in any release. It has no texts, because the console's first script contains all of it.
 */
export { dataSizeOf } from './inspect/problems/data-size.js';
export {
  isServing,
  majorityOf,
  memberStateOf,
  spareVotersOf,
  witnessOfLeader,
  type MemberState,
} from './inspect/problems/quorum.js';
