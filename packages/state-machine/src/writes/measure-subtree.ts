import * as f from '../store/node-fields.ts';
import type { NodeTable } from '../store/node-table.ts';

/**
 * Counts the znodes in the subtree at `top`, and their data bytes. Undefined if there are over
 * `max`.
 */
export function measureSubtree(
  { rows }: NodeTable,
  top: number,
  max: number,
): { readonly count: number; readonly bytes: number } | undefined {
  const waiting = [top];
  let count = 0;
  let bytes = 0;
  for (let slot = waiting.pop(); slot !== undefined; slot = waiting.pop()) {
    if (++count > max) return undefined;
    const row = rows.chunk(slot);
    const at = rows.at(slot);
    bytes += Math.max(0, row[at + f.DATA_LENGTH]!);
    if (slot !== top) {
      if (row[at + f.LEFT] !== 0) waiting.push(row[at + f.LEFT]!);
      if (row[at + f.RIGHT] !== 0) waiting.push(row[at + f.RIGHT]!);
    }
    if (row[at + f.CHILD_ROOT] !== 0) waiting.push(row[at + f.CHILD_ROOT]!);
  }
  return { count, bytes };
}
