/** The exports that the Node.js entry and the browser entries have in common. */
export type { ChangeType, CreateMode, ErrorCode, WatchScope } from '@zkl/wire';
export type { ZnodeCalls } from './base/api/znode-calls.ts';
export type { ClientErrorCode, ErrorOutcome, KnownErrorCode, ZklErrorCode } from './base/api/error-code.ts';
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
} from './base/api/zkl-error.ts';
export type { ZklErrorInit } from './base/api/zkl-error.ts';
export type * from './base/api/call-options.ts';
export type { ClientInput, ClientLogFields, ClientLogger, ClientOptions } from './base/api/client-options.ts';
export type { Credentials, Grant, Identity, SecurityStatus } from './base/api/credentials.ts';
export {
  bytesCodec,
  jsonCodec,
  textCodec,
  type Codec,
  type StandardResult,
  type StandardSchema,
} from './client/typed-znode/codec.ts';
export { TypedNode, type TypedValue, type UpdateOptions, type UpdateResult } from './client/typed-znode/typed-node.ts';
export type { TypedEvent } from './client/typed-znode/typed-watch.ts';
export type { HistoryChange } from './engine/cluster/cluster-uuids.ts';
export type { Session, SessionOptions, SessionState } from './client/api/session.ts';
export type * from './base/api/transaction.ts';
export type { Mirror, MirrorChange, MirrorNode, MirrorOptions, TypedMirrorNode } from './base/api/mirror.ts';
export type * from './base/api/watch.ts';
export type { MultiReadAnswer, MultiReadItem, MultiReadResult } from './base/api/multi-read.ts';
export type { CloseOptions } from './base/options/close-options.ts';
export type { Calls } from './client/api/calls.ts';
export type { Client, ClientState, ClusterApi, RegisterApi } from './client/api/client.ts';
export type * from './base/api/cluster-results.ts';
export type { GetOptions, HistoryOptions, ZnodeHistory, ZnodeVersion } from './base/api/znode-history.ts';
export type * from './base/api/results.ts';

// Bundlers leave out the recipes that an application does not use.
export { Barrier } from './recipes/barrier.ts';
export {
  acquireLease,
  releaseLease,
  renewLease,
  type HeldLease,
  type LeaseOptions,
  type RefusedLease,
} from './recipes/lease.ts';
export { claim, type ClaimOptions } from './recipes/claim.ts';
export { AtomicValue, Counter } from './recipes/counter.ts';
export { DoubleBarrier } from './recipes/double-barrier.ts';
export { fencedGet, fencedSet, TokenGuard, type FencedValue } from './recipes/fencing.ts';
export { Group, type GroupView, type Member as GroupMember } from './recipes/group.ts';
export {
  LeaderElection,
  leaderTerms,
  type LeaderElectionOptions,
  type LeaderInfo,
  type LeaderTermsOptions,
} from './recipes/leader-election.ts';
export { liveValue, type LiveValue, type LiveValueOptions } from './recipes/live-value.ts';
export { Lock, type AcquireOptions, type Holding, type LockOptions } from './recipes/lock.ts';
export { MultiLock, type MultiHolding } from './recipes/multi-lock.ts';
export { onlyOne, type OnlyOneOptions } from './recipes/only-one.ts';
export { withPartitions, type OwnedPartition, type PartitionOf, type PartitionsOptions } from './recipes/partitions.ts';
export { PersistentEphemeral } from './recipes/persistent-ephemeral.ts';
export { enqueue, Queue, type QueueItem } from './recipes/queue.ts';
export { ReadWriteLock } from './recipes/read-write-lock.ts';
export { runOnce, type RunOnceOptions, type RunOnceResult } from './recipes/run-once.ts';
export { schedule, type ScheduledJob, type ScheduledRun, type ScheduleOptions } from './recipes/schedule.ts';
export type { JobDefinition, NamedRun, ScheduleEachOptions } from './recipes/schedule/runner/job-list.ts';
export { checkJobDefinition, scheduleEach, type ScheduledJobs } from './recipes/schedule/schedule-each.ts';
export { previewSchedule, type PreviewOptions, type SchedulePreview } from './recipes/schedule/preview.ts';
export { Schedules, type CancelOptions, type RetryOptions } from './recipes/schedule/admin/schedules.ts';
export type { JobExpression } from './recipes/schedule/planning/cron-disagreement.ts';
export type { JobProblem, JobRun, JobStatus } from './recipes/schedule/admin/job-status.ts';
export { Semaphore, withPermit, type Permits, type WeightOption } from './recipes/semaphore.ts';
export { ServiceDirectory, type Instance, type ServiceView } from './recipes/service-discovery.ts';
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
} from './recipes/with-lock.ts';
