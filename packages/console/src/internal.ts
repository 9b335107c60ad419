/**
 * The small rules and texts that the console shares with the command line and the server. Both load
 * this entry when they start, so it must load no other package.
 *
 * Only `@zkl/cli` and `@zkl/server` may import it. They require the exact version of this package,
 * so even a patch release may change it.
 */
export { majorityOf, witnessOfLeader } from './status/quorum.js';
export { noBreakSpaceHint, yamlReason } from './syntax-hints.js';
export { conflictNote } from './texts/lock-conflict-note.js';
export { isDisconnected } from './texts/is-session-disconnected.js';
export {
  describeInstances,
  describeRun,
  describeTook,
  isRunningLong,
  jobStates,
  lastRunOf,
} from './texts/job-summary.js';
export { describeDeadlock, withAllHolders } from './status/deadlocks.js';
export { describeBacklog } from './texts/semaphore-backlog.js';
export { shellQuote } from './texts/shell-quote.js';
