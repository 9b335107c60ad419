/**
 * What the command line and the console need of the client, such as the znodes of its recipes. The
 * console bundles it for browsers, so it must not import modules of Node.js.
 *
 * Only `@zkl/cli` and `@zkl/console` may import it. They require the exact version of the client,
 * so even a patch release may change it.
 */
export { programOf } from './base/redaction/redact-commands.ts';
export {
  INSTANCES,
  isJobChild,
  readJob,
  RUNNERS_ZNODE,
  RUNNERS_DATA,
  SCHEDULES_PATH,
} from './recipes/schedule/record/job-znodes.ts';
export { isRecipeParent, LAYOUTS } from './recipes/layouts/all-layouts.ts';
export type {
  Attribution,
  ChangeContext,
  KeepLatest,
  UndoPolicy,
  ZnodeValue,
  ZnodeChange,
} from './recipes/internal/znode-layout.ts';
export { IMPLICIT_CONTAINER } from './base/call-markers/implicit-container.ts';
export { holdsAssignment } from './recipes/partitions/znode-layout.ts';
export { isQueueItem } from './recipes/queue/znode-layout.ts';
export { isDoubtfulToken } from './recipes/fencing/znode-layout.ts';
export { isBareContainer } from './recipes/leader-election/znode-layout.ts';
export { listChanges, type ChangeListing, type PastChange } from './inspect/list-changes.ts';
export { listJobs } from './inspect/list-jobs.ts';
export { PREVIEW_COUNT_MAX } from './recipes/schedule/preview.ts';
export { jobStatusOf } from './recipes/schedule/admin/job-status.ts';
export { isFailure, openFailure } from './recipes/schedule/admin/retry-rules.ts';
export { Schedules } from './recipes/schedule/admin/schedules.ts';
export { cancelLock } from './recipes/lock-queue/cancel-lock.ts';
export { errorPartsOf } from './transport/errors/error-parts.ts';
export { VALUE_BYTES_LIMIT_MAX } from '@zkl/wire';
export { deferredCloseOf } from './recipes/internal/internals-of.ts';
export { clientVariable } from './environment.ts';
export { findHeldLock, type Deletion } from './inspect/find-held-lock.ts';
// `internal.ts` has these too. With them here, a command loads one entry instead of two.
export { redactText } from './base/redaction/error-text.ts';
export { hasEnded } from './engine/work/run-user-function.ts';
export { parseEndpoints } from './environment.ts';
