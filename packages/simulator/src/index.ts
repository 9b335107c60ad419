export { runMany, runSeed, type RunManyOptions, type Totals } from './core/simulation-level.ts';
export type { RunOptions, RunResult } from './core/run-seed.ts';
export {
  runManyNodes,
  runNodeSeed,
  type NodeRunResult,
  type NodeTotals,
  type RunManyNodesOptions,
  type RunNodeOptions,
} from './node/simulation-level.ts';
export {
  runManyWorlds,
  runWorldSeed,
  type RunManyWorldsOptions,
  type RunWorldOptions,
  type WorldRunResult,
  type WorldTotals,
} from './world/simulation-level.ts';
export { checkHistory, type CheckOptions, type HistoryReport } from './history/check-history.ts';
export { describeRecord } from './history/describe-record.ts';
export type { HistoryFault, HistoryProperty } from './history/violations.ts';
export { formatHistory, parseHistory, parseRecord } from './history/json-lines.ts';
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
} from './history/record.ts';
export { drawSettings, type DrawOptions, type Settings } from './core/settings.ts';
export { PLANTED_BUGS } from './core/planted-bugs.ts';
export type { PlantedBug } from './shared/planted-bug.ts';
export { PLANTED_NODE_BUGS } from './node/planted-bugs.ts';
export { Random } from '@zkl/testing/virtual-time';
export { drawWorldBounds, type WorldBounds } from './world/random-buffer-limits.ts';
export { Violation } from './shared/violation.ts';
