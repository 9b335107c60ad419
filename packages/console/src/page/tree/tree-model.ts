import { childOf, isWithin, nameOf, parentOf } from '../znode-paths.ts';
import { ChildList, type ListEnvironment } from './child-list.ts';
import { lowerBound } from './sorted-names.ts';

/** The names that servers reject. */
const INVALID_NAME = /^\.{0,2}$|[\p{Cc}\p{Cs}\ue000-\uf8ff\ufff0-\u{10ffff}]/u;

/** The expanded znodes of the tree. `onChange` is called whenever rows may have changed. */
export class TreeModel {
  /** The topmost paths that the caller may read. */
  readonly roots: readonly string[];
  readonly #lists = new Map<string, ChildList>();
  readonly #environment: ListEnvironment;

  constructor(roots: readonly string[], environment: ListEnvironment) {
    this.roots = roots;
    this.#environment = {
      ...environment,
      onChange: () => {
        this.#collapseDeleted();
        environment.onChange();
      },
    };
  }

  /** The children of each expanded znode, by its path. */
  get lists(): ReadonlyMap<string, ChildList> {
    return this.#lists;
  }

  expand(path: string): ChildList {
    let list = this.#lists.get(path);
    if (list === undefined) {
      list = new ChildList(path, this.#environment);
      this.#lists.set(path, list);
      this.#environment.onChange();
    }
    return list;
  }

  /** Also collapses the descendants, and closes their watches. */
  collapse(path: string): void {
    this.#remove(path);
    this.#environment.onChange();
  }

  /** Lists the children of `path` from this name on. */
  startAt(path: string, name: string): void {
    this.expand(path).startAt(name);
    this.#environment.onChange();
  }

  /**
   * Expands the ancestors of a path, as far as they exist. Returns false if a list is still
   * loading: call again after the next change.
   */
  reveal(path: string): boolean {
    let parent = this.roots.find((root) => isWithin(path, root));
    if (parent === undefined) return true;
    for (const name of path.slice(parent === '/' ? 1 : parent.length + 1).split('/')) {
      if (name === '' && path === parent) break;
      const list = this.expand(parent);
      if (INVALID_NAME.test(name)) break;
      if (!list.seek(name)) return false;
      if (!contains(list, name)) break;
      parent = childOf(parent, name);
    }
    return true;
  }

  #collapseDeleted(): void {
    for (const path of this.#lists.keys()) {
      const siblings = path === '/' ? undefined : this.#lists.get(parentOf(path));
      if (siblings?.isLoading === false && !contains(siblings, nameOf(path))) this.#remove(path);
    }
  }

  #remove(root: string): void {
    for (const [path, list] of this.#lists) {
      if (!isWithin(path, root)) continue;
      list.stop();
      this.#lists.delete(path);
    }
  }
}

function contains({ range: { names } }: ChildList, name: string): boolean {
  return names[lowerBound(names, name)] === name;
}
