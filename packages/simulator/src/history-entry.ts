/** The entry point for recording and checking histories without the simulator. */
export { checkHistory, type CheckOptions, type HistoryReport } from './history/check-history.ts';
export { describeRecord } from './history/describe-record.ts';
export { parseHistory } from './history/json-lines.ts';
export {
  formatZxidNumber,
  isCall,
  isWrite,
  type Call,
  type ChildrenItem,
  type Consistency,
  type CreateMode,
  type HistoryRecord,
  type ReadCall,
  type ReadItem,
  type Seen,
  type Step,
  type StepResult,
  type Value,
  type WatchedChange,
  type WriteCall,
} from './history/record.ts';
export { UNKNOWN_WRITES_MAX } from './history/replay-on-model.ts';
