/** What only zkl's own packages need. Importing it does not load the store. */
export { nudgeThreadPool } from './disk/nudge-thread-pool.ts';
export { DESCRIPTOR_ADVICE, isOutOfDescriptors, isStoreFailure } from './base/errors.ts';
