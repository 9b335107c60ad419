import type { Bench } from '../bench.ts';
import type { Metrics } from '../results.ts';
import type { SystemName } from '../systems/system.ts';

/** Stores the metrics of one row in the current round. */
export type RecordRow = (row: string, metrics: Metrics) => void;

/** Rows that one system measures in one turn, before the next system has its turn. */
export interface RowGroup {
  readonly name: string;
  /** The ids of the rows whose closeness decides on additional rounds. Default: its name. */
  readonly rows?: readonly string[];
  /** Default: all systems. */
  readonly systems?: readonly SystemName[];
  measure(bench: Bench, system: SystemName, record: RecordRow): Promise<void>;
}
