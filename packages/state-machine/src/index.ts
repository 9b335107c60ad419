export { StateMachineFault } from './assert.ts';
export { ChangeHistory, type ChangeHistoryOptions } from './history/change-history.ts';
export { ChangeView } from './history/change-view.ts';
export { pastVersions, type PastVersion } from './history/past-versions.ts';
export { aclBytes } from './store/acl-table.ts';
export { hexOf, type DigestLanes } from './store/hash.ts';
export {
  DEFAULT_LIMITS,
  PAGE_BYTES_DEFAULT,
  PAGE_CHILDREN_MAX,
  REGISTER_PARENT_PATH,
  REGISTER_PATH,
} from './limits.ts';
export { ChangeTail, finishRead, type ReadSteps } from './reads/incremental-read-changes.ts';
export { OrderingBarriers } from './ordering-barriers.ts';
export type {
  ExpiredNodeAnswer,
  NamedReap,
  NodeAnswer,
  ReadError,
  RegisterAnswer,
  SessionAnswer,
  SoftQuotaExcess,
} from './read-result-types.ts';
export type { ClusterRules, RecalledRules } from './writes/cluster-rules.ts';
export { OtherLimitsError, SnapshotDamagedError } from './snapshot/snapshot-format.ts';
export { TreeBuilder, type ImportedLifetime, type ImportedStat } from './tree-builder.ts';
export { ZnodeStateMachine } from './znode-state-machine.ts';
export {
  CLIENT_ID_CHARS_MAX,
  decodeCommand,
  decodeResult,
  encodeCommand,
  encodeResult,
  ERROR_CODE_NAMES,
  ERROR_CODES,
  isValidPath,
  REQUEST_ID_MAX,
  type Command,
  type DecodedCommand,
  type ErrorCode,
  type ErrorOutcome,
  type Quota,
  type Result,
  type SessionId,
  type Stat,
  type WriteId,
  type Zxid,
} from '@zkl/wire';
export { LockIndex } from './lock-index.ts';
export type { LockEntry } from './locks/lock-queue.ts';
export { PERMIT_WAITER_KIND } from './locks/lock-kinds.ts';
export { isElection, matchesFilter } from './locks/lock-names.ts';
