import { ZklCalls } from './calls/zkl-calls.js';
import { otherReleaseError, RELEASE } from './internals.js';

/** Getters would also throw in code that visits all members of a client, to bind or wrap them. */
const GUARD: object = /* @__PURE__ */ new Proxy(
  {},
  {
    get(target, name, receiver): unknown {
      if (name === 'drain' || name === 'clientName') throw otherReleaseError(RELEASE, '0.6 or earlier');
      return Reflect.get(target, name, receiver);
    },
  },
);

/**
 * Recipes before release 0.7 read two members of a client or session, and without them would
 * ignore a shutdown in silence. An adapter that was not upgraded brings such recipes with it.
 * Adapters need Node.js, so the entry for browsers does not call this.
 */
export function refuseEarlierRecipes(): void {
  Object.setPrototypeOf(ZklCalls.prototype, GUARD);
}
