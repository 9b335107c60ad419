import { MODE_CONTAINER, utf8Length, type Zxid } from '@zkl/wire';
import type { ColumnStore } from '../store/column-store.ts';
import type { TreeReader } from './tree-reader.ts';
import { walkSubtree } from './walk-subtree.ts';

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

/**
 * Visits a subtree depth-first, and returns the znodes that are containers or have a TTL, a quota
 * or an ACL. The cursor is a path, so any server can continue a scan, even if that znode is gone.
 *
 * @param after - The `next` of the previous step: a valid path at or below `root`.
 */
export function scanAttributes(store: ColumnStore, tree: TreeReader, root: string, after?: string): AttributeScan {
  const found: Attributes[] = [];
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
  const top = after === undefined ? tree.find(root) : -1;
  if (top >= 0) visit(top, '');
  let visits = 0;
  const next = walkSubtree(store, tree, root, after ?? root, (node, prefix) => {
    visit(node, prefix);
    return ++visits < VISITS_MAX && foundBytes < FOUND_BYTES_MAX;
  });
  return { found, next };
}
