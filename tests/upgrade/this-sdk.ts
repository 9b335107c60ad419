/** The bundle entry for the parts of this release's SDK that the lock worker needs. */
export { createClient } from '@zkl/client-sdk';
export { Lock } from '@zkl/client-sdk/recipes/lock';
