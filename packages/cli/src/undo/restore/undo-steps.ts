import { parentOf } from '../../transfer/subtree-entry.ts';
import { plan, type Step } from '../../transfer/plan-changes.ts';
import { withSequences } from '../../transfer/sequence-counters.ts';
import type { Snapshot } from '../../transfer/read-live-subtree.ts';
import type { RecipeZnodes } from '../rules/recipe-znodes.ts';
import type { Target } from './target-tree.ts';

/** A job has one pause and a few past ones. More must not exceed a transaction. */
const GUARDS_MAX = 100;

/**
 * Returns the steps from the present state to the target. A znode gets its sequence counter and its
 * guards, such as a fencing token or a pause, in the transaction that creates it. Otherwise a stale
 * holder could write, or a producer get an old number, between two transactions.
 *
 * Guarded znodes come first, so that an interruption rarely leaves them to the rescue file.
 */
export function undoSteps(target: Target, present: Snapshot, recipes: RecipeZnodes): () => Iterable<Step> {
  const inTreeOrder = (): Iterable<Step> => withSequences(plan(target, present, { prune: true }));
  /** By the path of the znode that they follow. */
  const [advances, guards] = [new Map<string, Step>(), new Map<string, Step[]>()];
  const guardPaths = new Set<string>();
  /** The parents of guards, and their ancestors. */
  const early = new Set<string>();
  for (const step of inTreeOrder()) {
    const { kind, path, since } = step;
    if (kind === 'advance') advances.set(path, step);
    if ((kind !== 'create' && kind !== 'update') || path === present.root) continue;
    const parent = parentOf(path) || '/';
    // Creating the children would raise the counter too, but only with the last one.
    if (kind === 'create' && recipes.hasIssuedNumber(path))
      advances.set(parent, { kind: 'advance', path: parent, since, next: recipes.counterOf(parent) });
    const policy = recipes.policyOf(path);
    const siblings = guards.get(parent) ?? [];
    if (policy.kind !== 'latest' || !policy.guardsParent || siblings.length === GUARDS_MAX) continue;
    guards.set(parent, [...siblings, step]);
    guardPaths.add(path);
    for (let at = parent; at !== ''; at = parentOf(at)) early.add(at);
  }
  const following = ({ path }: Step): Step[] => [
    ...(advances.has(path) ? [advances.get(path)!] : []),
    ...(guards.get(path) ?? []).flatMap((guard) => [guard, ...following(guard)]),
  ];
  function* select(isEarly: boolean): Generator<Step> {
    for (const step of inTreeOrder()) {
      const { kind, path } = step;
      if (kind === 'advance' || guardPaths.has(path) || early.has(path) !== isEarly) continue;
      const next = advances.has(path) || guards.has(path) ? following(step) : undefined;
      yield next ? { ...step, keepsNext: next.length } : step;
      if (next) yield* next;
    }
  }
  return function* () {
    if (early.size > 0) yield* select(true);
    yield* select(false);
  };
}
