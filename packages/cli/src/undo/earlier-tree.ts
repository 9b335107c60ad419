import { hexZxid } from '../base/zxid.js';
import { type Entry, isSameData, nameOf, parentOf, toAbsolute } from '../transfer/entry.js';
import type { Snapshot } from '../transfer/snapshot.js';
import type { RecentChanges } from './recent-changes.js';

/** A znode of the earlier state. */
export interface EarlierEntry extends Entry {
  /** A queue item that is known to have been deleted without an acknowledgement. */
  readonly isLostItem?: boolean;
}

/** The persistent znodes of the state that `undo` goes back to, in no particular order. */
export interface EarlierTree extends Iterable<EarlierEntry> {
  readonly root: string;
  readonly zxid: bigint;
}

/** The subtree in a backup, or else at the zxid `at`, without the queue items that are done. */
export function earlierTree(
  present: Snapshot,
  recent: RecentChanges,
  at: bigint,
  backup: Snapshot | undefined,
): EarlierTree {
  const { root } = present;
  /**
   * A queue that was deleted issues its numbers again, so an item returns under a new name. That
   * name depends only on the deletion, so a repeated `undo` can tell what became of the item.
   */
  function follow(item: EarlierEntry): EarlierEntry | undefined {
    const deletion = recent.firstDeletionAfter(toAbsolute(root, item.path), at);
    // After a gap in the change history, the deletion may be that of another item.
    if (deletion === undefined || (backup !== undefined && !isSameData(deletion, item))) return item;
    if (deletion.cause === 'consumed') return undefined;
    const path = `${parentOf(item.path)}/${hexZxid(deletion.zxid)}-${nameOf(item.path)}`;
    return follow({ ...deletion, path, isLostItem: true });
  }
  return {
    root,
    zxid: at,
    *[Symbol.iterator](): Generator<EarlierEntry> {
      for (const entry of backup ?? recent.rewind(present, at)) {
        if (entry.ephemeral) continue;
        const isItem = entry.path !== '' && recent.recipes.roleOf(toAbsolute(root, entry.path)) === 'item';
        const followed = isItem ? follow(entry) : entry;
        if (followed !== undefined) yield followed;
      }
    },
  };
}
