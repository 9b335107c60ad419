import { isBareContainer, type KeepLatest, type UndoPolicy } from '@zkl/client-sdk/internal/tools';
import { type Entry, parentOf } from '../../transfer/subtree-entry.ts';
import { RECIPES } from '../../transfer/protect-recipe-znodes.ts';

const SUFFIX = /\d{10}$/;

/** A sequential znode may be an item of another library's queue, or a descendant of one. */
const SEQUENTIAL: KeepLatest = {
  kind: 'latest',
  value: 'fixed',
  attributionOf({ type, extent, followsEphemeral }, { isEarlier }) {
    if (type !== 'deleted') return type === 'set' && isEarlier ? 'other' : 'recipe';
    if (extent === 'parent') return isEarlier ? 'other' : 'unknown';
    if (followsEphemeral && extent === 'alone') return 'recipe';
    return !isEarlier && extent === 'alone' ? 'presumed' : 'unknown';
  },
};

/** Finds the policy of each znode, from all versions that it is shown. All paths are absolute. */
export class RecipeZnodes {
  readonly #root: string;
  /** Each layout, with the paths that it has marked. A path keeps its first mark. */
  readonly #layouts = RECIPES.map(({ layout }) => {
    const marks = new Map<string, UndoPolicy>();
    const mark = (path: string, policy: UndoPolicy): void => void (marks.has(path) || marks.set(path, policy));
    return { layout, marks, mark };
  });
  readonly #containers = new Set<string>();
  readonly #counters = new Map<string, number>();
  /** By parent, the lowest number in which a child's name has ended. */
  readonly #lowestNumbers = new Map<string, number>();

  constructor(root: string) {
    this.#root = root;
  }

  observe(path: string, entry: Entry): void {
    for (const { layout, mark } of this.#layouts) layout(path, entry, mark);
    if (isBareContainer(entry)) this.#containers.add(path);
    if (entry.sequence && entry.sequence > this.counterOf(path)) this.#counters.set(path, entry.sequence);
    const number = SUFFIX.exec(path)?.[0];
    if (number === undefined) return;
    const parent = parentOf(path) || '/';
    this.#lowestNumbers.set(parent, Math.min(Number(number), this.#lowestNumbers.get(parent) ?? Infinity));
  }

  policyOf(path: string): UndoPolicy {
    let overlay: KeepLatest | undefined;
    for (const { marks } of this.#layouts) {
      const policy = marks.get(path);
      if (policy === undefined) continue;
      if (policy.kind !== 'latest' || !policy.isOverlay) return overlaid(overlay, policy);
      if (path !== this.#root) overlay = policy;
    }
    return this.isSequential(path) ? overlaid(overlay, SEQUENTIAL) : (overlay ?? { kind: 'rewind' });
  }

  /** Whether the root goes back in time only because the user has named it. */
  get isRootRewound(): boolean {
    const policies = this.#layouts.map(({ marks }) => marks.get(this.#root));
    return policies.some((policy) => policy?.kind === 'latest' && policy.isOverlay);
  }

  /** Whether some version of the znode was a bare container. */
  wasBareContainer(path: string): boolean {
    return this.#containers.has(path);
  }

  /** The highest sequence counter that a version of the znode had. */
  counterOf(path: string): number {
    return this.#counters.get(path) ?? 0;
  }

  /** Whether a name ends in a number that its parent has issued, unlike a Unix time. */
  hasIssuedNumber(path: string): boolean {
    return Number(SUFFIX.exec(path)?.[0]) < this.counterOf(parentOf(path) || '/');
  }

  hadSequentialChild(path: string): boolean {
    return (this.#lowestNumbers.get(path) ?? Infinity) < this.counterOf(path);
  }

  /** Whether the znode or an ancestor is sequential. The root never is: the user has named it. */
  isSequential(path: string): boolean {
    if (this.#lowestNumbers.size === 0) return false;
    for (let at = path; at.length > this.#root.length; at = parentOf(at)) if (this.hasIssuedNumber(at)) return true;
    return false;
  }
}

function overlaid(overlay: KeepLatest | undefined, base: UndoPolicy): UndoPolicy {
  if (overlay === undefined || base.kind !== 'latest') return base;
  return {
    ...base,
    value: overlay.value,
    attributionOf: (change, context) =>
      overlay.attributionOf?.(change, context) ?? base.attributionOf?.(change, context),
  };
}
