/** Tells a repeated `Acquire` from another request that has the same path and id. */
import { createHash } from 'node:crypto';
import { LOCK_ENTRY_PREFIX } from '@zkl/wire';
import { badArguments, type Failure } from '../../base/errors/request-failure.ts';

/** The failure of a request whose id belongs to another request. */
export const ID_IN_USE: Failure = badArguments(
  'Another caller, or a request with other data, is using this id until its lease ends. This request has neither the lock nor a place in its queue. An id identifies one acquisition, not a job or a host: use a new random UUID for each, and put names in data.',
);

/**
 * The prefix of a caller's entries. The caller is recorded here and not in the lease's secret,
 * because the secrets of stored leases were derived without it. The form is that of Curator's
 * mutex, which clients recognize as a lock. Listings tell the two apart by the version of the UUID.
 *
 * @param caller - Empty on a server without a policy.
 */
export function entryPrefixOf(path: string, caller: string): string {
  if (caller === '') return LOCK_ENTRY_PREFIX;
  const hash = createHash('sha256').update(`zkl lease caller\0${path}\0${caller}`).digest('hex');
  return hash.replace(/^(.{8})(.{4})(.{3})(.{4})(.{12}).*/, `_c_$1-$2-8$3-$4-$5-${LOCK_ENTRY_PREFIX}`);
}

/**
 * Whether this request could have created the entry. A caller that is not known matches any. The id
 * alone is not enough: two workers that use their job's name as the id would both hold the lock.
 */
export function isRepeat(
  request: { readonly prefix: string; readonly data: Uint8Array },
  entry: { readonly name: string; readonly data: Uint8Array | null },
): boolean {
  const isCallerKnown = request.prefix !== LOCK_ENTRY_PREFIX && !entry.name.startsWith(LOCK_ENTRY_PREFIX);
  if (isCallerKnown && !entry.name.startsWith(request.prefix)) return false;
  return Buffer.compare(request.data, entry.data ?? new Uint8Array()) === 0;
}
