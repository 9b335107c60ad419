import type { ReadOptions } from '../api/call-options.ts';
import { badArguments, describeValue } from './validate.ts';

/** The names of {@link ReadOptions}. */
export const READ_OPTION_NAMES = ['consistency', 'atLeast'];

/** @throws {@link BadArgumentsError} */
export function checkConsistency({ consistency }: ReadOptions): void {
  if (consistency === undefined || consistency === 'linearizable' || consistency === 'local') return;
  throw badArguments(`Invalid consistency: ${describeValue(consistency)}`, "Pass 'linearizable' or 'local'");
}
