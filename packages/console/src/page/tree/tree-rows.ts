import { childOf, nameOf, parentOf } from '../znode-paths.ts';
import type { NameRange } from './child-name-range.ts';
import { lowerBound } from './sorted-names.ts';

/** What is known about the children of an expanded znode. */
export interface Listing {
  readonly range: NameRange;
  readonly isLoading: boolean;
  /** Why the children could not be read. */
  readonly problem: string | undefined;
}

/**
 * One row of the tree. `earlier` and `later` represent the children outside the loaded range, and
 * `problem` children that could not be read. The path of these rows is that of the parent.
 */
export interface Row {
  readonly kind: 'znode' | 'earlier' | 'later' | 'problem';
  /** Identifies the row across changes. It is the path for a znode. */
  readonly key: string;
  readonly path: string;
  /** The name of the znode, the limit of the range, or the problem. */
  readonly label: string;
  readonly depth: number;
  /** The index among the listed siblings, and their number. */
  readonly position: number;
  readonly siblings: number;
}

/** Consecutive siblings. */
interface Run {
  readonly firstRow: number;
  readonly parent: string;
  readonly names: readonly string[];
  readonly start: number;
  readonly end: number;
  readonly depth: number;
}

/** The last result of filtering a list, so that a change in one list does not filter all others. */
const filtered = new WeakMap<readonly string[], { readonly key: string; readonly names: readonly string[] }>();

const patternOf = (filter: string): RegExp =>
  new RegExp(
    filter.replace(/[^\p{L}\p{N}]/gu, (char) => `\\u{${char.codePointAt(0)!.toString(16)}}`),
    'iu',
  );

function filterNames(names: readonly string[], filter: string, keep: readonly string[]): readonly string[] {
  if (filter === '') return names;
  const key = [filter, ...keep].join('/');
  const last = filtered.get(names);
  if (last?.key === key) return last.names;
  const pattern = patternOf(filter);
  const kept = new Set(keep);
  const result = names.filter((name) => pattern.test(name) || (kept.size > 0 && kept.has(name)));
  filtered.set(names, { key, names: result });
  return result;
}

/**
 * The tree as a flat list of rows. It stores runs of siblings, so its size depends on the number of
 * expanded znodes and not on the number of their children.
 */
export class TreeRows {
  #count = 0;
  readonly #runs: Run[] = [];
  /** The rows that belong to no run, by index. */
  readonly #singles = new Map<number, Row>();
  readonly #listings: ReadonlyMap<string, Listing>;
  readonly #filter: string;

  /**
   * @param roots - The top znodes. `/` has no row: its children are the top rows.
   * @param listings - The expanded znodes, by path.
   * @param filter - Hides znodes whose name does not contain it, ignoring case, unless they have
   *   listed children.
   */
  constructor(roots: readonly string[], listings: ReadonlyMap<string, Listing>, filter = '') {
    this.#listings = listings;
    this.#filter = filter;
    for (const [position, path] of roots.entries()) {
      const row = { kind: 'znode', key: path, path, label: path, depth: 0, position, siblings: roots.length } as const;
      if (path !== '/') this.#singles.set(this.#count++, row);
      this.#addChildren(path, path === '/' ? 0 : 1);
    }
  }

  get count(): number {
    return this.#count;
  }

  /** The path of the first row whose name contains the filter. Only expanded znodes precede it. */
  get firstMatch(): string | undefined {
    const pattern = patternOf(this.#filter);
    for (let index = 0; index < this.#count; index++) {
      const { kind, path } = this.at(index)!;
      if (kind === 'znode' && pattern.test(nameOf(path))) return path;
    }
    return undefined;
  }

  at(index: number): Row | undefined {
    if (index < 0 || index >= this.#count) return undefined;
    const single = this.#singles.get(index);
    if (single !== undefined) return single;
    const { firstRow, parent, names, start, depth } = this.#runs.findLast((run) => run.firstRow <= index)!;
    const position = start + index - firstRow;
    const label = names[position]!;
    const path = childOf(parent, label);
    return { kind: 'znode', key: path, path, label, depth, position, siblings: names.length };
  }

  /** The index of the row with this key; -1 if there is none. */
  indexOf(key: string): number {
    const index = this.indexNear(key);
    return this.at(index)?.key === key ? index : -1;
  }

  /** Like `indexOf`, but a path without a row gives its next sibling, or else its last one. */
  indexNear(key: string): number {
    for (const [index, row] of this.#singles) if (row.key === key) return index;
    const [parent, name] = [parentOf(key), nameOf(key)];
    let nearest = -1;
    for (const run of this.#runs) {
      if (run.parent !== parent) continue;
      const position = lowerBound(run.names, name);
      nearest = run.firstRow + Math.min(position, run.end - 1) - run.start;
      if (position < run.end) break;
    }
    return nearest;
  }

  #addChildren(parent: string, depth: number): void {
    const listing = this.#listings.get(parent);
    if (listing === undefined) return;
    const { range, isLoading, problem } = listing;
    const addSingle = (kind: Row['kind'], label: string): void => {
      // A path has no empty segment, so this key is not the key of a znode.
      const key = `${parent}//${kind}`;
      this.#singles.set(this.#count++, { kind, key, path: parent, label, depth, position: 0, siblings: 1 });
    };
    const expanded = [...this.#listings.keys()]
      .filter((path) => path !== '/' && parentOf(path) === parent)
      .map(nameOf)
      .sort();
    const parents = expanded.filter((name) => this.#listings.get(childOf(parent, name))!.range.names.length > 0);
    const names = filterNames(range.names, this.#filter, parents);
    let start = 0;
    const addRunUntil = (end: number): void => {
      if (end > start) this.#runs.push({ firstRow: this.#count, parent, names, start, end, depth });
      this.#count += end - start;
      start = end;
    };

    if (problem !== undefined) addSingle('problem', problem);
    if (range.from !== '') addSingle('earlier', range.from);
    for (const name of expanded) {
      const position = lowerBound(names, name);
      if (names[position] !== name) continue;
      addRunUntil(position + 1);
      this.#addChildren(childOf(parent, name), depth + 1);
    }
    addRunUntil(names.length);
    if (range.to !== undefined && !isLoading) addSingle('later', range.to);
  }
}
