/** The bundle entry for the parts of this release's SDK that the lock worker and benchmarks need. */
export { createClient, withLock } from '@zkl/client-sdk';
export { Lock } from '@zkl/client-sdk/recipes/lock';
