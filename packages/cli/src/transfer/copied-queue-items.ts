/**
 * An export does not say where or when it was made, so an item that it lacks may have been
 * acknowledged in the original, or enqueued in the destination. Only the first may be pruned or
 * overwritten. To tell them apart, a copied item gets a mark: its own sequence counter is advanced.
 * An item has no children, so nothing else uses that counter, and watches do not see it change.
 */

import { isQueueItem } from '@zkl/client-sdk/internal/tools';
import type { Entry } from './subtree-entry.js';

/** The sequence counter of a copied item. */
export const COPY_MARK = 1;

/** @param path - The absolute path of `entry`. */
export function isCopiedItem(path: string, { sequence }: Entry): boolean {
  return sequence === COPY_MARK && isQueueItem(path);
}
