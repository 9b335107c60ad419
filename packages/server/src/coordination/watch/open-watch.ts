import { rejected, type Failure } from '../../base/failure.js';
import { NEEDS } from '../../security/auth/needs.js';
import type { Permit } from '../../security/auth/permit.js';
import type { WatchHub, WatchStart } from './watch-hub.js';
import type { Watcher } from './watcher.js';

/**
 * Opens a watch for a client of any protocol, if the client may read the watched path. The grant is
 * checked again whenever the policy or the client's token changes, until `hub.remove` closes the
 * watch.
 *
 * @param permit - Undefined on a server without access control.
 * @param onRevoked - Called when the client has lost the grant. The watch is already closed.
 * @param isAtLimit - True if the client's connection has reached its own limit on watches.
 */
export function openWatch(
  hub: WatchHub,
  start: WatchStart,
  permit: Permit | undefined,
  onRevoked: (watcher: Watcher, failure: Failure) => void,
  isAtLimit = false,
): Watcher | Failure {
  const refusal = permit?.check(NEEDS.watch, start.spec.path);
  if (refusal !== undefined) return refusal;
  const unsubscribe = permit?.onChange(() => {
    const failure = permit.check(NEEDS.watch, start.spec.path);
    if (failure === undefined || watcher === undefined) return;
    hub.remove(watcher);
    onRevoked(watcher, failure);
  });
  const watcher = isAtLimit ? undefined : hub.add(start, unsubscribe);
  if (watcher === undefined) unsubscribe?.();
  return watcher ?? rejected('TOO_MANY_WATCHES');
}
