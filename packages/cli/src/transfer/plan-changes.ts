import { comparePaths, type Entry, isBelow, isSameData, toAbsolute } from './subtree-entry.ts';
import { refused } from './errors.ts';

/** The state that a plan changes. */
export interface Destination extends Iterable<Entry> {
  readonly root: string;
  readonly zxid: bigint;
}

/** What happens to one znode. */
export interface Step {
  /**
   * `extra` is a znode that the source does not have, and that stays because nothing is pruned.
   * `kept` is one that pruning must not delete or clear. `advance` raises a counter: see
   * `sequence-counters.ts`.
   */
  readonly kind: 'create' | 'update' | 'delete' | 'advance' | 'unchanged' | 'extra' | 'kept';
  /** Absolute. */
  readonly path: string;
  /** The znode in the source, if it is there. */
  readonly wanted?: Entry;
  /** The znode in the destination, if it is there. */
  readonly current?: Entry;
  /** The zxid at which `current` was read. The step fails if the znode has changed since. */
  readonly since: bigint;
  /** For a deletion by `mv`: the absolute path of the copy. The step fails if that is gone. */
  readonly copy?: string;
  /** For `create`: the znode gets the mark of `copied-queue-items.ts`. */
  readonly isCopiedItem?: boolean;
  /** For `advance`: the counter, and whether sequential names would clash without it. */
  readonly next?: number;
  readonly wouldCollide?: boolean;
  /** How many of the next writes, which must be small, belong in the same transaction. */
  readonly keepsNext?: number;
}

export interface PlanOptions {
  /** Delete the znodes, and clear the data, that the source does not have, except a `recipe`'s. */
  readonly prune: boolean;
  /** Relative paths that pruning leaves alone, together with their descendants. */
  readonly isProtected?: ((path: string) => boolean) | undefined;
}

export function isWrite({ kind }: Step): boolean {
  return kind === 'create' || kind === 'update' || kind === 'delete' || kind === 'advance';
}

/**
 * Merges two trees into the steps that make the destination match the source. The steps can be
 * applied in order: parents are created first, and deleted last.
 *
 * @throws CommandError if the source has a znode that is ephemeral in the destination.
 */
export function* plan(source: Iterable<Entry>, destination: Destination, options: PlanOptions): Generator<Step> {
  const { root, zxid: since } = destination;
  /** The ancestors of the current path that only the destination has, outermost first. */
  const open: { readonly current: Entry; readonly isProtected: boolean; isKept: boolean }[] = [];
  const close = (): Step => {
    const { current, isKept } = open.pop()!;
    if (isKept && open.length > 0) open.at(-1)!.isKept = true;
    return { kind: isKept ? 'kept' : 'delete', path: toAbsolute(root, current.path), current, since };
  };
  for (const [wanted, current] of pairs(source, destination)) {
    const relative = (wanted ?? current!).path;
    const path = toAbsolute(root, relative);
    while (open.length > 0 && !isBelow(relative, open.at(-1)!.current.path)) yield close();
    if (wanted && current) yield { kind: kindOf(path, wanted, current, options), path, wanted, current, since };
    else if (wanted) yield { kind: 'create', path, wanted, since };
    else if (!options.prune) yield { kind: 'extra', path, current: current!, since };
    else {
      const isProtected = open.at(-1)?.isProtected === true || options.isProtected?.(relative) === true;
      const isInUse = current!.ephemeral === true || current!.recipe !== undefined;
      open.push({ current: current!, isProtected, isKept: isProtected || isInUse || path === '/' });
    }
  }
  while (open.length > 0) yield close();
}

function kindOf(path: string, wanted: Entry, current: Entry, { prune }: PlanOptions): Step['kind'] {
  if (current.ephemeral) {
    const hint = "Leave it out, or wait until its session ends. `stat <path>` shows the session's id.";
    throw refused('EPHEMERAL_ZNODE', `${path} is an ephemeral znode, which belongs to a session`, hint);
  }
  if (wanted.data === undefined && !prune) return 'unchanged';
  if (wanted.isSuperseded || isSameData(wanted, current)) return 'unchanged';
  return wanted.data === undefined && current.recipe !== undefined ? 'kept' : 'update';
}

/** Yields the entries of both trees for each path that either has. */
export function* pairs(
  left: Iterable<Entry>,
  right: Iterable<Entry>,
): Generator<[Entry | undefined, Entry | undefined]> {
  const others = right[Symbol.iterator]();
  let other = others.next();
  for (const entry of left) {
    for (; !other.done && comparePaths(other.value.path, entry.path) < 0; other = others.next())
      yield [undefined, other.value];
    if (other.done || other.value.path !== entry.path) yield [entry, undefined];
    else {
      yield [entry, other.value];
      other = others.next();
    }
  }
  for (; !other.done; other = others.next()) yield [undefined, other.value];
}
