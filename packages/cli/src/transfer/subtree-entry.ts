/**
 * The commands that move subtrees share one pipeline. A source (`read-live-subtree.ts`,
 * `read-export.ts`, `read-directory.ts`) is read and validated completely, into a sorted spool.
 * `plan-changes.ts` merges it with a snapshot of the destination, and `write-changes.ts` commits
 * the differences.
 */

import { setImmediate } from 'node:timers/promises';

/** One znode of a subtree. */
export interface Entry {
  /** Relative to the root of the subtree: `''` for the root, `/a/b` for a descendant. */
  readonly path: string;
  /** Undefined if the source does not say, as for a directory: existing data is then kept. */
  readonly data: Uint8Array | null | undefined;
  readonly ephemeral?: boolean;
  readonly container?: boolean;
  readonly ttlMs?: number | undefined;
  /** The number that its next sequential child gets. 0 or undefined if it never had a child. */
  readonly sequence?: number | undefined;
  readonly hasAcl?: boolean;
  readonly hasQuota?: boolean;
  /** Only in a backup: its limits, as the options of `quota set`. */
  readonly quotaOptions?: string | undefined;
  /** Only in a snapshot with `withZxids`, unless the znode changed while that was read. */
  readonly czxid?: bigint;
  readonly mzxid?: bigint;
  /** Only in a snapshot with `withZxids`: its data have been set, or have changed since. */
  readonly wasSet?: boolean;
  /** Only after `markRecipes`: the recipe that seems to have written it. */
  readonly recipe?: string | undefined;
  /** Only after `markRecipes`: a copied queue item that follows the export. */
  readonly isStandby?: boolean;
  /** Only after `keepLaterState`: the destination's value stays. */
  readonly isSuperseded?: boolean;
}

/** The znodes of a subtree in tree order. It can be iterated more than once. */
export interface Tree extends Iterable<Entry>, Disposable {}

const SLASH = 0x2f;

/**
 * Tree order: a znode comes directly before its descendants, and siblings are sorted by name.
 * Names have no surrogates, so this is the servers' order by UTF-8 bytes.
 */
export function comparePaths(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let at = 0; at < length; at++) {
    const left = a.charCodeAt(at);
    const right = b.charCodeAt(at);
    if (left !== right) return left === SLASH ? -1 : right === SLASH ? 1 : left - right;
  }
  return a.length - b.length;
}

/** Whether `path` is a descendant of `ancestor`. Both are relative, or both absolute. */
export function isBelow(path: string, ancestor: string): boolean {
  if (ancestor === '/') return path !== '/';
  return path.charCodeAt(ancestor.length) === SLASH && path.startsWith(ancestor);
}

/** The parent of a relative path. For an absolute path, `''` stands for `/`. */
export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

export function toAbsolute(root: string, relative: string): string {
  return root === '/' ? relative || '/' : root + relative;
}

export function toRelative(root: string, absolute: string): string {
  return absolute === root ? '' : root === '/' ? absolute : absolute.slice(root.length);
}

export function isSameData({ data: a }: Entry, { data: b }: Entry): boolean {
  return a && b ? Buffer.compare(a, b) === 0 : !a && !b;
}

/** Remembers the ancestors of the current znode, while a tree is visited in order. */
export class Ancestors {
  readonly #open: Entry[] = [];

  /** Makes this the current znode, and returns its parent if that was visited. */
  visit(entry: Entry): Entry | undefined {
    while (this.#open.length > 0 && !isBelow(entry.path, this.#open.at(-1)!.path)) this.#open.pop();
    const last = this.#open.at(-1);
    this.#open.push(entry);
    return last?.path === parentOf(entry.path) ? last : undefined;
  }
}

/** How many items a loop handles before it lets the event loop run. */
const ITEMS_PER_TURN = 4_096;

/**
 * Calls `visit` for each item, and waits for it if it returns a promise. Spools are synchronous, so
 * a plain loop would not notice Ctrl-C, and would starve the heartbeats of the shell's session.
 */
export async function forEachItem<T>(
  items: Iterable<T>,
  signal: AbortSignal,
  visit: (item: T) => Promise<void> | void,
): Promise<void> {
  let count = 0;
  for (const item of items) {
    signal.throwIfAborted();
    const pending = visit(item);
    if (pending) await pending;
    if (++count % ITEMS_PER_TURN === 0) await setImmediate();
  }
}
