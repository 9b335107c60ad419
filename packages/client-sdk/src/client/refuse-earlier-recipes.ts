import { ZklCalls } from './calls/zkl-calls.js';
import { otherReleaseError, RELEASE } from './internals.js';

/**
 * Recipes before release 0.7 read these members of a client or session, and without them would
 * ignore a shutdown in silence. An adapter that was not upgraded brings such recipes with it.
 * Adapters need Node.js, so the entry for browsers does not call this.
 */
export function refuseEarlierRecipes(): void {
  const get = (): never => {
    throw otherReleaseError(RELEASE, '0.6 or earlier');
  };
  for (const name of ['drain', 'clientName'])
    Object.defineProperty(ZklCalls.prototype, name, { configurable: true, get });
}
