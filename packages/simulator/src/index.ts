export { runMany, runSeed, type RunManyOptions, type Totals } from './core/simulation-level.js';
export type { RunOptions, RunResult } from './core/run-seed.js';
export {
  runManyNodes,
  runNodeSeed,
  type NodeRunResult,
  type NodeTotals,
  type RunManyNodesOptions,
  type RunNodeOptions,
} from './node/simulation-level.js';
export {
  runManyWorlds,
  runWorldSeed,
  type RunManyWorldsOptions,
  type RunWorldOptions,
  type WorldRunResult,
  type WorldTotals,
} from './world/simulation-level.js';
export { checkHistory, type CheckOptions, type HistoryReport } from './history/check-history.js';
export { describeRecord } from './history/describe-record.js';
export type { HistoryFault, HistoryProperty } from './history/violations.js';
export { formatHistory, parseHistory, parseRecord } from './history/json-lines.js';
export {
  formatZxidNumber,
  isAnswered,
  isCall,
  isLinearizable,
  isRead,
  isUnknown,
  isWrite,
  type Call,
  type ChangeType,
  type ChildEntry,
  type ChildrenItem,
  type Compare,
  type Consistency,
  type CreateAnswer,
  type CreateMode,
  type CreateRequest,
  type DigestRecord,
  type HistoryRecord,
  type HoldRecord,
  type ReadCall,
  type ReadItem,
  type RemoveRequest,
  type Seen,
  type SessionRecord,
  type SetRequest,
  type SnapshotNode,
  type Step,
  type StepResult,
  type TransactionCall,
  type Value,
  type WatchedChange,
  type WatchRecord,
  type WriteCall,
} from './history/record.js';
export { drawSettings, type DrawOptions, type Settings } from './core/settings.js';
export { PLANTED_BUGS } from './core/planted-bugs.js';
export type { PlantedBug } from './shared/planted-bug.js';
export { PLANTED_NODE_BUGS } from './node/planted-bugs.js';
export { Random } from '@zkl/testing/virtual-time';
export { drawWorldBounds, type WorldBounds } from './world/random-buffer-limits.js';
export { Violation } from './shared/violation.js';
