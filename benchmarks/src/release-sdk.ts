import type * as sdk from '@zkl/client-sdk';
import type * as recipes from '@zkl/client-sdk/recipes/lock';

/** The SDK of some release. */
export type Sdk = Pick<typeof sdk, 'createClient' | 'Semaphore' | 'withLock'> & Pick<typeof recipes, 'Lock'>;
