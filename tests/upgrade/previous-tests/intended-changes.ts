import type { IntendedChange } from './verdict.js';

/** The tests of `PREVIOUS_RELEASE` that fail on purpose. Empty the list when that changes. */
export const INTENDED_CHANGES: readonly IntendedChange[] = [];
