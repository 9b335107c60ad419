/** What a subtree has that running clients depend on, before it is deleted or moved. */
import { type Client, isZklError } from '@zkl/client-sdk';
import { Inspector, type LockInfo } from '@zkl/client-sdk/inspect';
import { joinSignals } from '@zkl/client-sdk/signals';
import { callOptions, type Context } from '../../framework/context.js';
import { showName } from '../../output/bytes.js';
import { countOf } from '../../output/stat.js';
import { refused } from '../../transfer/errors.js';

/** The servers have no index for what the search finds, so it must not delay a delete much. */
const SEARCH_TIMEOUT_MS = 2_000;
const LISTINGS_MAX = 32;

/**
 * Refuses subtrees that have a held lock, permit or leadership, or a waiter that may be about to
 * take a free permit. A lock that is acquired after this check is missed, and so are those that the
 * caller may not read.
 *
 * @returns Warnings about the other ephemeral znodes, to print after a deletion.
 * @throws CommandError LOCK_HELD
 */
export async function requireNoHeldLock(context: Context, paths: readonly string[]): Promise<string[]> {
  if (paths.length === 0) return [];
  const client = await context.connection.client();
  // A server lists the locks from its own state, which this read brings up to date.
  await client.exists(paths[0]!, callOptions(context)).catch(unlessForbidden);
  const { ephemerals, redlockParents } = await search(client, paths, context.signal);
  for (const path of [...paths, ...redlockParents]) {
    const lock = await findHeldLock(context, client, path).catch(unlessForbidden);
    if (lock === undefined) continue;
    const [state, who] = lock.holderCount > 0 ? ['is held', 'holder'] : ['has a waiter', 'waiter'];
    throw refused(
      'LOCK_HELD',
      `the lock ${showName(lock.path)} ${state}, and could get a second holder`,
      `Stop its ${who}, or end its session: see \`locks\` and \`sessions end\`. To remove the lock anyway, add --break-locks.`,
    );
  }
  if (ephemerals[0] === undefined) return [];
  const count = countOf(ephemerals.length, 'ephemeral znode');
  return [`warning: this included at least ${count} of a live session, such as ${showName(ephemerals[0])}.`];
}

function unlessForbidden(error: unknown): undefined {
  if (!isZklError(error, 'NO_AUTH')) throw error;
  return undefined;
}

async function findHeldLock(context: Context, client: Client, path: string): Promise<LockInfo | undefined> {
  const inspector = new Inspector(client);
  let cursor: string | undefined;
  do {
    const page = await inspector.listLocks(path, { ...callOptions(context), cursor, entriesMax: 1 });
    if (page.locks.length > 0) return page.locks[0];
    cursor = page.next;
  } while (cursor !== undefined);
  return undefined;
}

/** Lists the top of the subtrees. The servers list redlocks only for their client's own root. */
async function search(
  client: Client,
  paths: readonly string[],
  interrupted: AbortSignal,
): Promise<{ ephemerals: string[]; redlockParents: string[] }> {
  using limit = joinSignals([interrupted], SEARCH_TIMEOUT_MS);
  const options = { signal: limit.signal, withStat: true, consistency: 'local' } as const;
  const queue = [...paths];
  const ephemerals: string[] = [];
  for (let index = 0; index < Math.min(queue.length, LISTINGS_MAX); index += 1) {
    const page = await client.listChildren(queue[index]!, options).catch(() => undefined);
    for (const { path, stat } of page?.children ?? []) {
      if (stat?.ephemeralOwner) ephemerals.push(path);
      else if (stat?.numChildren) queue.push(path);
    }
  }
  return { ephemerals, redlockParents: queue.filter((path) => path.endsWith('/redlock')) };
}
