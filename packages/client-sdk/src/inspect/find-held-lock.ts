/** What a subtree has that running clients depend on, before a tool deletes or moves it. */
import type { CallOptions } from '../base/api/call-options.js';
import { isZklError } from '../base/api/zkl-error.js';
import { joinSignals } from '../base/signals/join-signals.js';
import type { Client } from '../client/api/client.js';
import { Inspector } from './inspector.js';
import type { LockInfo } from './session-types.js';

/** The servers have no index for what the search finds, so it must not delay a delete much. */
const SEARCH_TIMEOUT_MS = 2_000;
const LISTINGS_MAX = 32;

/**
 * Looks in the subtrees for a held lock, permit or leadership, or a waiter that may be about to
 * take a free permit. A lock that is acquired after this call is missed, and so are those that the
 * caller may not read.
 *
 * @returns One such lock, and some of the subtrees' ephemeral znodes.
 */
export async function findHeldLock(
  client: Client,
  paths: readonly string[],
  options: CallOptions = {},
): Promise<{ readonly lock?: LockInfo; readonly ephemerals: readonly string[] }> {
  if (paths.length === 0) return { ephemerals: [] };
  // A server lists the locks from its own state, which this read brings up to date.
  await client.exists(paths[0]!, options).catch(unlessForbidden);
  const { ephemerals, redlockParents } = await searchTop(client, paths, options.signal);
  for (const path of [...paths, ...redlockParents]) {
    const lock = await firstHeldLock(client, path, options).catch(unlessForbidden);
    if (lock !== undefined) return { lock, ephemerals };
  }
  return { ephemerals };
}

function unlessForbidden(error: unknown): undefined {
  if (!isZklError(error, 'NO_AUTH')) throw error;
  return undefined;
}

async function firstHeldLock(client: Client, path: string, options: CallOptions): Promise<LockInfo | undefined> {
  const inspector = new Inspector(client);
  let cursor: string | undefined;
  do {
    const page = await inspector.listLocks(path, { ...options, cursor, entriesMax: 1 });
    if (page.locks.length > 0) return page.locks[0];
    cursor = page.next;
  } while (cursor !== undefined);
  return undefined;
}

/** Lists the top of the subtrees. The servers list redlocks only for their client's own root. */
export async function searchTop(
  client: Client,
  paths: readonly string[],
  interrupted: AbortSignal | undefined,
): Promise<{ ephemerals: string[]; redlockParents: string[] }> {
  using limit = joinSignals([interrupted], SEARCH_TIMEOUT_MS);
  const options = { signal: limit.signal, withStat: true, consistency: 'local' } as const;
  const queue = [...paths];
  const ephemerals: string[] = [];
  for (let listed = 0; listed < Math.min(queue.length, LISTINGS_MAX);) {
    const level = queue.slice(listed, LISTINGS_MAX);
    listed += level.length;
    const pages = await Promise.all(level.map((path) => client.listChildren(path, options).catch(() => undefined)));
    for (const { path, stat } of pages.flatMap((page) => page?.children ?? [])) {
      if (stat?.ephemeralOwner) ephemerals.push(path);
      else if (stat?.numChildren) queue.push(path);
    }
  }
  return { ephemerals, redlockParents: queue.filter((path) => path.endsWith('/redlock')) };
}
