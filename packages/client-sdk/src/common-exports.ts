/** The exports that the Node.js entry and the browser entries have in common. */
export type { ChangeType, CreateMode, ErrorCode, WatchScope } from '@zkl/wire';
export type { ZnodeCalls } from './base/api/znode-calls.js';
export type { ClientErrorCode, ErrorOutcome, KnownErrorCode, ZklErrorCode } from './base/api/error-code.js';
export {
  AbortedError,
  BadArgumentsError,
  BadVersionError,
  ConnectionLossError,
  NodeExistsError,
  NoNodeError,
  NoQuorumError,
  NotEmptyError,
  TimeoutError,
  ZklError,
  isZklError,
} from './base/api/zkl-error.js';
export type { ZklErrorInit } from './base/api/zkl-error.js';
export type * from './base/api/call-options.js';
export type { ClientLogFields, ClientLogger, ClientOptions } from './base/api/client-options.js';
export type { Credentials, Grant, Identity, SecurityStatus } from './base/api/credentials.js';
export {
  bytesCodec,
  jsonCodec,
  textCodec,
  type Codec,
  type StandardResult,
  type StandardSchema,
} from './client/typed-znode/codec.js';
export { TypedNode, type TypedValue, type UpdateOptions, type UpdateResult } from './client/typed-znode/typed-node.js';
export type { TypedEvent } from './client/typed-znode/typed-watch.js';
export type { HistoryChange } from './engine/cluster/cluster-uuids.js';
export type { Session, SessionOptions, SessionState } from './client/api/session.js';
export type * from './base/api/transaction.js';
export type { Mirror, MirrorChange, MirrorNode, MirrorOptions } from './base/api/mirror.js';
export type * from './base/api/watch.js';
export type { MultiReadAnswer, MultiReadItem, MultiReadResult } from './base/api/multi-read.js';
export type { CloseOptions } from './base/options/close-options.js';
export type { Calls } from './client/api/calls.js';
export type { Client, ClientState, ClusterApi, RegisterApi } from './client/api/client.js';
export type * from './base/api/cluster-results.js';
export type { GetOptions, HistoryOptions, ZnodeHistory, ZnodeVersion } from './base/api/znode-history.js';
export type * from './base/api/results.js';

// Bundlers leave out the recipes that an application does not use.
export { Barrier } from './recipes/barrier.js';
export {
  acquireLease,
  releaseLease,
  renewLease,
  type HeldLease,
  type LeaseOptions,
  type RefusedLease,
} from './recipes/lease.js';
export { claim, type ClaimOptions } from './recipes/claim.js';
export { AtomicValue, Counter } from './recipes/counter.js';
export { DoubleBarrier } from './recipes/double-barrier.js';
export { fencedGet, fencedSet, TokenGuard, type FencedValue } from './recipes/fencing.js';
export { Group, type GroupView, type Member as GroupMember } from './recipes/group.js';
export {
  LeaderElection,
  leaderTerms,
  type LeaderElectionOptions,
  type LeaderInfo,
  type LeaderTermsOptions,
} from './recipes/leader-election.js';
export { liveValue, type LiveValue, type LiveValueOptions } from './recipes/live-value.js';
export { Lock, type AcquireOptions, type Holding, type LockOptions } from './recipes/lock.js';
export { MultiLock, type MultiHolding } from './recipes/multi-lock.js';
export { onlyOne, type OnlyOneOptions } from './recipes/only-one.js';
export { withPartitions, type OwnedPartition, type PartitionOf, type PartitionsOptions } from './recipes/partitions.js';
export { PersistentEphemeral } from './recipes/persistent-ephemeral.js';
export { enqueue, Queue, type QueueItem } from './recipes/queue.js';
export { ReadWriteLock } from './recipes/read-write-lock.js';
export { runOnce, type RunOnceOptions, type RunOnceResult } from './recipes/run-once.js';
export { schedule, type ScheduledJob, type ScheduledRun, type ScheduleOptions } from './recipes/schedule.js';
export type { JobDefinition, NamedRun, ScheduleEachOptions } from './recipes/schedule/runner/job-list.js';
export { checkJobDefinition, scheduleEach, type ScheduledJobs } from './recipes/schedule/schedule-each.js';
export { previewSchedule, type PreviewOptions, type SchedulePreview } from './recipes/schedule/preview.js';
export { Schedules, type CancelOptions, type RetryOptions } from './recipes/schedule/admin/schedules.js';
export type { JobExpression } from './recipes/schedule/planning/cron-disagreement.js';
export type { JobProblem, JobRun, JobStatus } from './recipes/schedule/admin/job-status.js';
export { Semaphore, withPermit, type Permits, type WeightOption } from './recipes/semaphore.js';
export { ServiceDirectory, type Instance, type ServiceView } from './recipes/service-discovery.js';
export {
  cancelLock,
  lockHolder,
  withLock,
  type CancelLockOptions,
  type CancelLockResult,
  type Held,
  type LockHolder,
  type TryLockOptions,
  type WaitingLockOptions,
  type WithLockOptions,
} from './recipes/with-lock.js';
