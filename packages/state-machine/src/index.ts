export { StateMachineFault } from './assert.js';
export { ChangeHistory, type ChangeHistoryOptions } from './history/change-history.js';
export { ChangeView } from './history/change-view.js';
export { pastVersions, type PastVersion } from './history/past-versions.js';
export { aclBytes } from './store/acl-table.js';
export { hexOf, type DigestLanes } from './store/hash.js';
export {
  DEFAULT_LIMITS,
  PAGE_BYTES_DEFAULT,
  PAGE_CHILDREN_MAX,
  REGISTER_PARENT_PATH,
  REGISTER_PATH,
} from './limits.js';
export { ChangeTail, finishRead, type ReadSteps } from './reads/incremental-read-changes.js';
export { OrderingBarriers } from './ordering-barriers.js';
export type {
  ExpiredNodeAnswer,
  NamedReap,
  NodeAnswer,
  ReadError,
  RegisterAnswer,
  SessionAnswer,
  SoftQuotaExcess,
} from './read-result-types.js';
export type { ClusterRules, RecalledRules } from './writes/cluster-rules.js';
export { OtherLimitsError, SnapshotDamagedError } from './snapshot/snapshot-format.js';
export { TreeBuilder, type ImportedLifetime, type ImportedStat } from './tree-builder.js';
export { ZnodeStateMachine } from './znode-state-machine.js';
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
export { LockIndex } from './lock-index.js';
export type { LockEntry } from './locks/lock-queue.js';
export { PERMIT_WAITER_KIND } from './locks/lock-kinds.js';
export { isElection, matchesFilter } from './locks/lock-names.js';
