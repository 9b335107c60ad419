/**
 * The small rules and texts that the console shares with the command line and the server. Both load
 * this entry when they start, so it must load no other package.
 *
 * Only `@zkl/cli` and `@zkl/server` may import it. They require the exact version of this package,
 * so even a patch release may change it.
 */
export { majorityOf, witnessOfLeader } from './status/quorum.ts';
export { noBreakSpaceHint, yamlReason } from './syntax-hints.ts';
export { conflictNote } from './texts/lock-conflict-note.ts';
export { isDisconnected } from './texts/is-session-disconnected.ts';
export {
  describeInstances,
  describeRun,
  describeTook,
  isRunningLong,
  jobStates,
  lastRunOf,
} from './texts/job-summary.ts';
export { describeDeadlock, withAllHolders } from './status/deadlocks.ts';
export { describeBacklog } from './texts/semaphore-backlog.ts';
export { shellQuote } from './texts/shell-quote.ts';
