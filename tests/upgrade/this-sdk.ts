/** The parts of this release's SDK that the lock worker and the benchmarks bundle. */
export { createClient, Semaphore, withLock } from '@zkl/client-sdk';
export { Lock } from '@zkl/client-sdk/recipes/lock';
