import { PATH_BYTES_MAX, writeUtf8 } from '@zkl/wire';
import { COUNT_NODES_MAX } from '../limits.ts';
import type { CountAnswer, ReadError } from '../read-result-types.ts';
import type { ColumnStore } from '../store/column-store.ts';
import type { ChangeTail, ReadSteps } from './incremental-read-changes.ts';
import { notFound, type TreeReader } from './tree-reader.ts';
import { walkSubtree } from './walk-subtree.ts';

/** The znodes that one step of a count visits, in about a millisecond. */
export const COUNT_STEP_NODES = 4_096;
const SLASH = 0x2f;

/**
 * Counts the descendants of a znode depth-first. Between steps, it adds what was created or deleted
 * in the part that it has visited. Returns undefined if it has missed a change.
 */
export function* countInSteps(
  store: ColumnStore,
  tree: TreeReader,
  root: string,
  changes: ChangeTail,
): ReadSteps<CountAnswer | ReadError | undefined> {
  const prefix = `${root}/`;
  const buffer = new Uint8Array(PATH_BYTES_MAX);
  let count = 0;
  let cursor: string | undefined = root;
  while (cursor !== undefined && count < COUNT_NODES_MAX) {
    const visited = buffer.subarray(0, writeUtf8(cursor, buffer, 0));
    yield;
    const isComplete = changes.read(({ type, path, pathBytes }) => {
      if (type !== 'set' && path.startsWith(prefix) && !isAfter(pathBytes, visited))
        count += type === 'created' ? 1 : -1;
    });
    if (!isComplete) return undefined;
    const end = count + COUNT_STEP_NODES;
    cursor = walkSubtree(store, tree, root, cursor, () => ++count < end);
  }
  const node = tree.find(root);
  if (node < 0) return notFound(node, root);
  return count < COUNT_NODES_MAX ? { kind: 'count', count } : { kind: 'error', code: 'TOO_MANY_NODES', path: root };
}

/** Compares paths in depth-first order, in which a slash sorts before every other byte. */
function isAfter(path: Uint8Array, other: Uint8Array): boolean {
  for (let at = 0; at < path.length && at < other.length; at++) {
    if (path[at] !== other[at]) return other[at] === SLASH || (path[at] !== SLASH && path[at]! > other[at]!);
  }
  return path.length > other.length;
}
