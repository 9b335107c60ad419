import type { Client } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { joinSignals } from '@zkl/client-sdk/signals';
import { showName } from '../../output/bytes.js';
import { countOf } from '../../output/stat.js';

/** The search only produces a warning, so it must not delay or burden a delete much. */
const SEARCH_TIMEOUT_MS = 2_000;
const LISTINGS_MAX = 32;
const LOCKS_MAX = 5;

/**
 * Looks for held locks and other ephemeral znodes in subtrees that are about to be deleted, and
 * returns the warnings to print afterwards. In a large subtree it may miss some. Never throws: the
 * caller may lack the right to read, and the delete reports an unreachable cluster itself.
 */
export async function ephemeralWarnings(
  client: Client,
  paths: readonly string[],
  interrupted: AbortSignal,
): Promise<string[]> {
  using limit = joinSignals([interrupted], SEARCH_TIMEOUT_MS);
  const { signal } = limit;
  const [locks, ephemerals] = await Promise.all([
    heldLocks(client, paths, signal),
    ephemeralPaths(client, paths, signal),
  ]);
  const warnings = locks.map(
    (lock) =>
      `warning: the lock ${showName(lock)} was held. Its holder may still be running while another client acquires it.`,
  );
  const others = ephemerals.filter((path) => !locks.some((lock) => path.startsWith(`${lock}/`)));
  if (others[0] !== undefined)
    warnings.push(
      `warning: this included at least ${countOf(others.length, 'ephemeral znode', 'ephemeral znodes')} of a live session, such as ${showName(others[0])}.`,
    );
  return warnings;
}

async function heldLocks(client: Client, paths: readonly string[], signal: AbortSignal): Promise<string[]> {
  const inspector = new Inspector(client);
  const held: string[] = [];
  for (const path of paths.slice(0, LISTINGS_MAX)) {
    const page = await inspector.listLocks(path, { signal, pageSize: LOCKS_MAX }).catch(() => undefined);
    held.push(...(page?.locks ?? []).map((lock) => lock.path));
  }
  return held.slice(0, LOCKS_MAX);
}

async function ephemeralPaths(client: Client, paths: readonly string[], signal: AbortSignal): Promise<string[]> {
  const queue = [...paths];
  const found: string[] = [];
  for (let index = 0; index < Math.min(queue.length, LISTINGS_MAX); index += 1) {
    const page = await client
      .listChildren(queue[index] ?? '', { signal, withStat: true, consistency: 'local' })
      .catch(() => undefined);
    for (const { path, stat } of page?.children ?? []) {
      if (stat?.ephemeralOwner) found.push(path);
      else if (stat?.numChildren) queue.push(path);
    }
  }
  return found;
}
