import type { KeepLatest, Layout } from '../internal/znode-layout.ts';

/** Follows the path of a queue. The servers append the number of the item. */
export const ITEM_PREFIX = '/items/item-';

/** Each deletion from which `undo` has restored an item is in its name. */
const ITEM_PATH = /\/items\/((?:0x[0-9a-f]+-)*)item-\d{10}$/;

const ITEM: KeepLatest = {
  kind: 'latest',
  value: 'fixed',
  attributionOf({ type, path, write, followsEphemeral }) {
    // An acknowledgement deletes the claim and the item, and nothing else.
    if (type === 'deleted') return followsEphemeral && write.length === 1 ? 'recipe' : 'other';
    if (type === 'set' || ITEM_PATH.exec(path)?.[1] !== '') return undefined;
    // `enqueue` writes one item. Several are copies, as by `mv` or `import`, and may be done.
    return write.some((other) => other.path !== path && ITEM_PATH.test(other.path)) ? 'unknown' : 'recipe';
  },
  // A queue that was deleted issues its numbers again. The new name depends only on the deletion,
  // so a repeated `undo` can tell what became of the item.
  returnsAt: (path, zxid) => path.replace(/[^/]+$/, `0x${zxid.toString(16)}-$&`),
};

export function isQueueItem(path: string): boolean {
  return ITEM_PATH.test(path);
}

export const queueLayout: Layout = (path, _, mark) => {
  if (isQueueItem(path)) mark(path, ITEM);
};
