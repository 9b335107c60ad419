/**
 * An export does not say where or when it was made, so an item that it lacks may have been
 * acknowledged in the original, or may exist only in the destination. Only the first may be pruned
 * or overwritten. So `import --prune`, which refreshes a copy, marks the items that it creates: it
 * advances their own sequence counter. An item has no children, so nothing else uses that counter,
 * and watches do not see it change.
 */

import { isQueueItem } from '@zkl/client-sdk/internal/tools';
import { type Entry, nameOf, parentOf } from './subtree-entry.ts';

/** The sequence counter of a copied item. */
export const COPY_MARK = 1;
/** Later than every zxid. */
const NOW = 2n ** 64n;

/** @param path - The absolute path of `entry`. */
export function isCopiedItem(path: string, { sequence }: Entry): boolean {
  return sequence === COPY_MARK && isQueueItem(path);
}

/**
 * Finds the copied items that only stand by. After a move or a failover, services use the queue,
 * and the copies are the only ones. A claim shows that, as does an item that was enqueued later.
 */
export class StandbyItems {
  /** By the path of a queue, the zxid of its last known use. */
  readonly #usedAt = new Map<string, bigint>();

  /** Call it for every entry, with its zxids, before `has`. */
  add(path: string, entry: Entry): void {
    const isClaim = entry.ephemeral === true && nameOf(parentOf(path)) === 'claims';
    if (!isClaim && (!isQueueItem(path) || isCopiedItem(path, entry))) return;
    const [queue, zxid] = [parentOf(parentOf(path)), isClaim ? NOW : (entry.czxid ?? NOW)];
    if (zxid > (this.#usedAt.get(queue) ?? 0n)) this.#usedAt.set(queue, zxid);
  }

  has(path: string, entry: Entry): boolean {
    return isCopiedItem(path, entry) && (entry.czxid ?? 0n) > (this.#usedAt.get(parentOf(parentOf(path))) ?? 0n);
  }
}
