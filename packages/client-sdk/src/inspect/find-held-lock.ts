/** Finds the held lock that a tool would break by deleting or moving znodes. */
import { parseEntryName } from '@zkl/wire/internal';
import type { CallOptions } from '../base/api/call-options.ts';
import { isZklError } from '../base/api/zkl-error.ts';
import { joinSignals } from '../base/signals/join-signals.ts';
import type { Client } from '../client/api/client.ts';
import { Inspector } from './inspector.ts';
import type { LockInfo } from './session-types.ts';

/** The servers have no index for what the search finds, so it must not delay a delete much. */
const SEARCH_TIMEOUT_MS = 2_000;
const LISTINGS_MAX = 32;
const KAZOO_PERMIT = /\/[\da-f]{32}$/;

/** A znode that is about to be deleted. */
export interface Deletion {
  readonly path: string;
  readonly isRecursive: boolean;
}

/**
 * Finds a lock, permit or leadership that would lose a holder, or a waiter that may be about to
 * take over. A lock that is acquired after this call is missed, and so are those that the caller
 * may not read.
 */
export async function findHeldLock(
  client: Client,
  deletions: readonly Deletion[],
  options: CallOptions = {},
): Promise<LockInfo | undefined> {
  // A server lists the locks from its own state, which these reads bring up to date.
  const stats = await Promise.all(deletions.map(({ path }) => client.exists(path, options).catch(unlessForbidden)));
  const subtrees: string[] = [];
  const lockByParent = new Map<string, LockInfo | undefined>();
  for (const [index, { path, isRecursive }] of deletions.entries()) {
    const stat = stats[index];
    const parent = parentOf(path);
    if (stat?.ephemeralOwner) {
      if (parseEntryName(path) === undefined && !KAZOO_PERMIT.test(path)) continue;
      if (!lockByParent.has(parent))
        lockByParent.set(parent, await firstHeldLock(client, parent, options).catch(unlessForbidden));
      const lock = lockByParent.get(parent);
      if (lock !== undefined && hasEntry(lock, path)) return lock;
    } else if (stat && ((isRecursive && stat.numChildren > 0) || isRedlockParent(parent))) subtrees.push(path);
  }
  for (const path of [...subtrees, ...(await findRedlockParents(client, subtrees, options.signal))]) {
    const lock = await firstHeldLock(client, path, options).catch(unlessForbidden);
    if (lock !== undefined) return lock;
  }
  return undefined;
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}

function isRedlockParent(path: string): boolean {
  return path.endsWith('/redlock');
}

/**
 * Whether an ephemeral znode belongs to the lock, of which only the first holder and waiter are
 * listed. The permits of kazoo have no sequence number.
 */
function hasEntry({ holders, waiters }: LockInfo, path: string): boolean {
  const sibling = [...holders, ...waiters].find((entry) => parentOf(entry.path) === parentOf(path));
  return sibling !== undefined && (sibling.mode === 'permit' || parseEntryName(path) !== undefined);
}

function unlessForbidden(error: unknown): undefined {
  if (!isZklError(error, 'NO_AUTH')) throw error;
  return undefined;
}

async function firstHeldLock(client: Client, path: string, options: CallOptions): Promise<LockInfo | undefined> {
  const inspector = new Inspector(client);
  let cursor: string | undefined;
  do {
    const page = await inspector.listLocks(path, { ...options, cursor, entriesMax: 1, withJobs: true });
    if (page.locks.length > 0) return page.locks[0];
    cursor = page.next;
  } while (cursor !== undefined);
  return undefined;
}

/** Lists the top of the subtrees. The servers list redlocks only for their client's own root. */
export async function findRedlockParents(
  client: Client,
  paths: readonly string[],
  interrupted: AbortSignal | undefined,
): Promise<string[]> {
  using limit = joinSignals([interrupted], SEARCH_TIMEOUT_MS);
  const options = { signal: limit.signal, withStat: true, consistency: 'local' } as const;
  const queue = [...paths];
  for (let listed = 0; listed < Math.min(queue.length, LISTINGS_MAX);) {
    const level = queue.slice(listed, LISTINGS_MAX);
    listed += level.length;
    const pages = await Promise.all(level.map((path) => client.listChildren(path, options).catch(() => undefined)));
    for (const { path, stat } of pages.flatMap((page) => page?.children ?? [])) if (stat?.numChildren) queue.push(path);
  }
  return queue.filter(isRedlockParent);
}
