/** What only zkl's own packages need. Importing it does not load the store. */
export { nudgeThreadPool } from './disk/nudge-thread-pool.js';
export { DESCRIPTOR_ADVICE, isOutOfDescriptors, isStoreFailure } from './base/errors.js';
