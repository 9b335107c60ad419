export { StateMachineFault } from './assert.js';
export { ChangeHistory, type ChangeHistoryOptions } from './history/change-history.js';
export { ChangeView } from './history/change-view.js';
export {
  pastVersions,
  type PastVersion,
  type PastVersions,
  type PastVersionsOptions,
} from './history/past-versions.js';
export type { CommittedBlock } from './committed-block.js';
export { aclBytes } from './store/acl-table.js';
export { hexOf, type DigestLanes } from './store/hash.js';
export {
  DEFAULT_LIMITS,
  PAGE_BYTES_DEFAULT,
  PAGE_CHILDREN_DEFAULT,
  PAGE_CHILDREN_MAX,
  REGISTER_PARENT_PATH,
  REGISTER_PATH,
  type StateLimits,
} from './limits.js';
export { ChangeTail, finishRead, type ReadSteps } from './reads/change-tail.js';
export { OrderingBarriers } from './ordering-barriers.js';
export type {
  ChildEntry,
  ChildrenAnswer,
  ChildrenOptions,
  CountAnswer,
  ExistsAnswer,
  ExpiredNodeAnswer,
  NamedReap,
  NodeAnswer,
  NodeRefAnswer,
  QuotaAnswer,
  ReadError,
  RegisterAnswer,
  SessionAnswer,
  SoftQuotaExcess,
  TtlClock,
} from './reads.js';
export type { ClusterRules, RecalledRules } from './rules/rules.js';
export { OtherLimitsError, SnapshotDamagedError } from './snapshot/snapshot-format.js';
export {
  TreeBuilder,
  type ImportedLifetime,
  type ImportedSession,
  type ImportedStat,
  type ImportedState,
} from './tree-builder.js';
export { ZnodeStateMachine, type ZnodeStateMachineOptions } from './znode-state-machine.js';
export {
  CLIENT_ID_CHARS_MAX,
  decodeCommand,
  decodeResult,
  encodeCommand,
  encodeResult,
  ERROR_CODE_NAMES,
  ERROR_CODES,
  isValidPath,
  isValidWriteId,
  REQUEST_ID_MAX,
  type Command,
  type CreateCommand,
  type CreateMode,
  type CreatedResult,
  type DecodedCommand,
  type DeleteCommand,
  type DeletedResult,
  type ErrorCode,
  type ErrorCodeEntry,
  type ErrorOutcome,
  type ErrorResult,
  type GuessedResult,
  type RegisterGuessCommand,
  type RegisterWriteCommand,
  type RegisterWrittenResult,
  type Quota,
  type Result,
  type SessionId,
  type SetCommand,
  type SetResult,
  type Stat,
  type WriteId,
  type Zxid,
} from '@zkl/wire';
export { LockIndex, type LockAnswer, type LockQuery } from './locks/lock-index.js';
export type { LockEntry } from './locks/lock-queue.js';
export { isElection } from './locks/lock-names.js';
