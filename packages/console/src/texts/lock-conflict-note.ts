import type { LockInfo } from '@zkl/client-sdk/inspect';

/** The warning for a path that is used by kinds of lock that do not all wait for each other. */
export function conflictNote({ conflictingKinds }: LockInfo): string | undefined {
  if (conflictingKinds === undefined) return undefined;
  const orKazoo = conflictingKinds.some((kind) => kind.startsWith('kazoo'))
    ? ", or set kazoo's extra_lock_patterns"
    : '';
  return `These kinds of lock do not exclude each other, so a waiter may be a second holder: ${conflictingKinds.join(', ')}. Use one kind on a path${orKazoo}.`;
}
