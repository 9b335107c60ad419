/** What `zkl locks`, `zkl status` and the console share about deadlocks. */
import { findDeadlocks, type Inspector, type LockInfo } from '@zkl/client-sdk/inspect';

/** The limit of a listing, and of the servers' own search. */
const HOLDERS_MAX = 250;

/** Describes a group that `findDeadlocks` has found. One of a single path is a semaphore. */
export function describeDeadlock(paths: readonly string[]): string {
  const what = paths.length === 1 ? 'all wait for further permits' : 'wait for each other';
  return `possible deadlock: the holders of ${paths.join(', ')} ${what}`;
}

/** Adds the unlisted holders of each lock that looks deadlocked, because one of them may finish. */
export async function withAllHolders(
  source: Pick<Inspector, 'listLocks'>,
  locks: readonly LockInfo[],
  signal: AbortSignal | undefined,
): Promise<LockInfo[]> {
  const complete = new Map<string, LockInfo | undefined>();
  for (const { path, holders, holderCount } of findDeadlocks(locks).flat()) {
    if (holders.length === holderCount) continue;
    const page = await source.listLocks(path, { contended: true, entriesMax: HOLDERS_MAX, signal });
    complete.set(
      path,
      page.locks.find((lock) => lock.path === path),
    );
  }
  return locks.map((lock) => complete.get(lock.path) ?? lock);
}
