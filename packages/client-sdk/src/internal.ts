/**
 * What zkl's other packages need of the client. This entry may change in any release.
 * The console bundles it for browsers, so it must not import modules of Node.js.
 */
export { checkAdapter } from './check-adapter.js';
export { CLIENT_INTERCEPTOR, type ClientInterceptor } from './client-interceptor.js';
export type { ClientObserver } from './engine/shared/client-observer.js';
export { Operation, type ObservedOperation } from './engine/shared/operation.js';
export { RECIPE_TIMEOUT_MS } from './recipes/internal/ownership/own-znode.js';
export { ON_INTERNALS, type OnInternalsOption } from './client/internals.js';
export { RELEASED_REASON } from './recipes/internal/ownership/holding.js';
export { failAs } from './recipes/internal/reword-error.js';
export { handOver, takeOver } from './recipes/internal/handover.js';
export { IGNORED_BY_HANDOVERS } from './base/call-markers/internal-call.js';
export { errorText, loggableError, redactText } from './base/redaction/error-text.js';
export { programOf } from './base/redaction/redact-commands.js';
export { Drain } from './engine/work/drain.js';
export { deferredCloseOf, diagnosticsOf, drainOf } from './recipes/internal/internals-of.js';
export { clientVariable, parseEndpoints } from './environment.js';
export { isDisconnected } from './inspect/is-disconnected.js';
export { continueInBackground, derivedSignal, hasEnded, withSignal, Work } from './engine/work/work.js';
export { outsideTasks } from './engine/work/tasks.js';
export {
  describeInstances,
  describeRun,
  describeTook,
  isRunningLong,
  jobStates,
  lastRunOf,
} from './inspect/job-summary.js';
export {
  INSTANCES,
  isJobChild,
  readJob,
  RUNNERS_ZNODE,
  RUNNERS_DATA,
  SCHEDULES_PATH,
} from './recipes/schedule/record/job-znodes.js';
export { isRecipeParent, LAYOUTS } from './recipes/layouts/all-layouts.js';
export type {
  Attribution,
  ChangeContext,
  KeepLatest,
  UndoPolicy,
  ZnodeValue,
  ZnodeChange,
} from './recipes/internal/znode-layout.js';
export { IMPLICIT_CONTAINER } from './base/call-markers/implicit-container.js';
export { holdsAssignment } from './recipes/partitions/znode-layout.js';
export { isQueueItem } from './recipes/queue/znode-layout.js';
export { isDoubtfulToken } from './recipes/fencing/znode-layout.js';
export { isBareContainer } from './recipes/leader-election/znode-layout.js';
export { listChanges, type ChangeListing, type PastChange } from './inspect/list-changes.js';
export { listJobs } from './inspect/list-jobs.js';
export { PREVIEW_COUNT_MAX } from './recipes/schedule/preview.js';
export { jobSettingsOf } from './recipes/schedule/job-settings.js';
export { jobStatusOf } from './recipes/schedule/admin/job-status.js';
export { conflictNote } from './inspect/conflict-note.js';
export { acquireOrUndo } from './recipes/internal/acquire-or-undo.js';
export { Schedules } from './recipes/schedule/admin/schedules.js';
export { errorPartsOf } from './transport/errors/error-parts.js';
export { checkArguments, checkSetupArguments, setupProblem } from './base/options/call-arguments.js';
export { shellQuote } from './inspect/shell-quote.js';
export { majorityOf, witnessOfLeader } from './inspect/problems/quorum.js';
export { VALUE_BYTES_LIMIT_MAX } from '@zkl/wire';
