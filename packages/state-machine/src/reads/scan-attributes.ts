import { MODE_CONTAINER, PATH_BYTES_MAX, utf8Length, writeUtf8, type Zxid } from '@zkl/wire';
import type { ColumnStore } from '../store/column-store.js';
import type { TreeReader } from './tree-reader.js';

/** The properties of a znode that its stat does not show. */
interface Attributes {
  readonly path: string;
  readonly czxid: Zxid;
  readonly container: boolean;
  /** The znode's TTL in milliseconds, or 0 if it has none. */
  readonly ttlMs: number;
  readonly hasQuota: boolean;
  readonly hasAcl: boolean;
}

/** One step of a scan. `next` is the last path that it visited, or undefined at the end. */
export interface AttributeScan {
  readonly found: readonly Attributes[];
  readonly next: string | undefined;
}

/** The limits of one step, which blocks the event loop and must fit into one response. */
const VISITS_MAX = 8_192;
const FOUND_BYTES_MAX = 131_072;
const FOUND_CHARGE_BYTES = 64;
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
 * Visits a subtree depth-first, and returns the znodes that are containers or have a TTL, a quota
 * or an ACL. The cursor is a path, so any server can continue a scan, even if that znode is gone.
 *
 * @param after - The `next` of the previous step: a valid path at or below `root`.
 */
export function scanAttributes(store: ColumnStore, tree: TreeReader, root: string, after?: string): AttributeScan {
  const found: Attributes[] = [];
  const nameBytes = new Uint8Array(PATH_BYTES_MAX);
  let foundBytes = 0;
  const visit = (node: number, prefix: string): void => {
    const container = store.extras.mode(node) === MODE_CONTAINER;
    const ttlMs = store.extras.ttlMsOf(node);
    const hasQuota = store.quotas.get(node) !== undefined;
    const hasAcl = store.acls.get(node) !== undefined;
    if (!container && ttlMs === 0 && !hasQuota && !hasAcl) return;
    const path = prefix === '' ? root : prefix + store.name(node);
    found.push({ path, czxid: store.stat(node).czxid, container, ttlMs, hasQuota, hasAcl });
    foundBytes += FOUND_CHARGE_BYTES + utf8Length(path);
  };
  const levels = levelsAt(tree, root, after ?? root);
  if (after === undefined && levels[0] !== undefined) visit(levels[0].node, '');
  let visits = 0;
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
    visit(node, level.prefix);
    if (++visits === VISITS_MAX || foundBytes >= FOUND_BYTES_MAX)
      return { found, next: level.prefix + store.name(node) };
    if (store.childCount(node) > 0)
      levels.push({ node, prefix: `${level.prefix}${store.name(node)}/`, after: '', waiting: [] });
  }
  return { found, next: undefined };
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
