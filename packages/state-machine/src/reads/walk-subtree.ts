import { PATH_BYTES_MAX, writeUtf8 } from '@zkl/wire';
import type { ColumnStore } from '../store/column-store.ts';
import type { TreeReader } from './tree-reader.ts';

const CHILDREN_AT_ONCE = 64;

/** A znode whose children are being visited. */
interface Level {
  readonly node: number;
  /** The znode's path with a trailing slash. */
  readonly prefix: string;
  /** The name of the last child that the scan fetched. It continues after this child. */
  after: string;
  /** The children that were fetched and not visited yet. The next one is last. */
  waiting: number[];
}

/**
 * Visits the descendants of `root` that come after the path `after`, depth-first, until `visit`
 * returns false. Returns the path at which it stopped, or undefined at the end. A walk can continue
 * from there after the tree has changed, even if that znode is gone.
 *
 * @param visit - `prefix` is the path of the znode's parent, with a trailing slash.
 */
export function walkSubtree(
  store: ColumnStore,
  tree: TreeReader,
  root: string,
  after: string,
  visit: (node: number, prefix: string) => boolean,
): string | undefined {
  const nameBytes = new Uint8Array(PATH_BYTES_MAX);
  const levels = levelsAt(tree, root, after);
  for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
    if (level.waiting.length === 0) {
      const end = writeUtf8(level.after, nameBytes, 0);
      level.waiting = store.childrenAfter(level.node, nameBytes, 0, end, CHILDREN_AT_ONCE).reverse();
      if (level.waiting[0] !== undefined) level.after = store.name(level.waiting[0]);
    }
    const node = level.waiting.pop();
    if (node === undefined) {
      levels.pop();
      continue;
    }
    if (!visit(node, level.prefix)) return level.prefix + store.name(node);
    if (store.childCount(node) > 0)
      levels.push({ node, prefix: `${level.prefix}${store.name(node)}/`, after: '', waiting: [] });
  }
  return undefined;
}

/** The state of a scan that has just visited `path`, for those of its ancestors that exist. */
function levelsAt(tree: TreeReader, root: string, path: string): Level[] {
  // A lookup for each ancestor would take quadratic time, and a path can have 2,048 of them.
  const nodes: number[] = [];
  const last = tree.find(path, nodes);
  if (last >= 0) nodes.push(last);
  const names = path.split('/').slice(1);
  const rootDepth = root === '/' ? 0 : root.split('/').length - 1;
  let prefix = root === '/' ? root : `${root}/`;
  return nodes.slice(rootDepth).map((node, index) => {
    const level = { node, prefix, after: names[rootDepth + index] ?? '', waiting: [] };
    prefix += `${level.after}/`;
    return level;
  });
}
