import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import { NEEDS } from '../../security/auth/required-rights.ts';
import type { Client } from '../client-limits/per-owner-accounting.ts';
import type { WatchHub, WatchStart } from './watch-hub.ts';
import type { Watcher } from './watcher.ts';

/**
 * The heap that a watch takes beside its path, with a margin. 50,000 watches of distinct paths of
 * 20 characters took 1,150 bytes each, on Node.js 26 with a policy.
 */
const WATCH_BYTES = 1_800;

const AT_STREAM_LIMIT = 'The client has reached limits.watchesPerStreamMax. Close the watches that it no longer needs.';

/**
 * Opens a watch for a client of any protocol, if the client may read the watched path. The grant is
 * checked again whenever the policy or the client's token changes, until `hub.remove` closes the
 * watch.
 *
 * @param onRevoked - Called when the client has lost the grant. The watch is already closed.
 * @param isAtLimit - True if the client's connection has reached its own limit on watches.
 */
export function openWatch(
  hub: WatchHub,
  start: WatchStart,
  client: Client,
  onRevoked: (watcher: Watcher, failure: Failure) => void,
  isAtLimit = false,
): Watcher | Failure {
  const revoke = (failure: Failure): void => {
    hub.remove(watcher);
    onRevoked(watcher, failure);
  };
  const release = admitWatch(start.spec.path, client, revoke, isAtLimit);
  if ('code' in release) return release;
  const watcher = hub.add(start, release);
  return watcher;
}

/** Applies the grant and the limits of a watch, until the returned function is called. */
export function admitWatch(
  path: string,
  { permit, owner }: Client,
  onRevoked: (failure: Failure) => void,
  isAtLimit = false,
): (() => void) | Failure {
  const refusal = permit?.check(NEEDS.watch, path);
  if (refusal !== undefined) return refusal;
  if (isAtLimit) return rejected('TOO_MANY_WATCHES', { hint: AT_STREAM_LIMIT });
  const bytes = WATCH_BYTES + 2 * path.length;
  if (!owner.fits('watches', 1)) return owner.refuse('watches', permit);
  if (!owner.fits('memoryBytes', bytes)) return { ...owner.refuse('memoryBytes', permit), code: 'TOO_MANY_WATCHES' };
  const charge = (count: number): void => {
    owner.add('watches', count);
    owner.add('memoryBytes', count * bytes);
  };
  const unsubscribe = permit?.onChange(() => {
    const failure = permit.check(NEEDS.watch, path);
    if (failure !== undefined) onRevoked(failure);
  });
  charge(1);
  return () => {
    charge(-1);
    unsubscribe?.();
  };
}
