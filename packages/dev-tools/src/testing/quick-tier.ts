import { inject } from 'vitest';

/** The rows of a table: `npm test` takes the first `count`, and all other runs take all. */
export function firstInQuickTier<Row>(rows: readonly Row[], count = 1): readonly Row[] {
  return inject('isShortRun') ? rows.slice(0, count) : rows;
}
