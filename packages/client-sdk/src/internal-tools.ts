/**
 * What the command line and the console need of the client, such as the znodes of its recipes. The
 * console bundles it for browsers, so it must not import modules of Node.js.
 *
 * Only `@zkl/cli` and `@zkl/console` may import it. They require the exact version of the client,
 * so even a patch release may change it.
 */
export { programOf } from './base/redaction/redact-commands.js';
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
export { jobStatusOf } from './recipes/schedule/admin/job-status.js';
export { Schedules } from './recipes/schedule/admin/schedules.js';
export { cancelLock } from './recipes/lock-queue/cancel-lock.js';
export { errorPartsOf } from './transport/errors/error-parts.js';
export { VALUE_BYTES_LIMIT_MAX } from '@zkl/wire';
export { deferredCloseOf } from './recipes/internal/internals-of.js';
export { clientVariable } from './environment.js';
export { findHeldLock, type Deletion } from './inspect/find-held-lock.js';
// `internal.ts` has these too. With them here, a command loads one entry instead of two.
export { redactText } from './base/redaction/error-text.js';
export { hasEnded } from './engine/work/run-user-function.js';
export { parseEndpoints } from './environment.js';
