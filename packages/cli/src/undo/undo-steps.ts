import { parentOf } from '../transfer/entry.js';
import { plan, type Step } from '../transfer/plan.js';
import { withSequences } from '../transfer/sequences.js';
import type { Snapshot } from '../transfer/snapshot.js';
import type { RecipeZnodes } from './recipe-znodes.js';
import type { Target } from './target.js';

/**
 * Returns the steps from the present state to the target. A znode gets its fencing token and its
 * sequence counter in the transaction that creates it. Otherwise a stale holder could write, or a
 * producer get an old number, between two transactions or after an interruption.
 */
export function undoSteps(target: Target, present: Snapshot, recipes: RecipeZnodes): () => Iterable<Step> {
  const inTreeOrder = (): Iterable<Step> => withSequences(plan(target, present, { prune: true }));
  const isToken = ({ kind, path }: Step): boolean =>
    kind === 'create' && path !== present.root && recipes.roleOf(path) === 'token';
  /** By the path of the znode that they follow. */
  const [advances, tokens] = [new Map<string, Step>(), new Map<string, Step>()];
  for (const step of inTreeOrder()) {
    const { kind, path, since } = step;
    const parent = parentOf(path) || '/';
    if (kind === 'advance') advances.set(path, step);
    else if (isToken(step)) tokens.set(parent, step);
    // Creating the children would raise the counter too, but only with the last one.
    else if (kind === 'create' && path !== present.root && recipes.hasIssuedNumber(path))
      advances.set(parent, { kind: 'advance', path: parent, since, next: recipes.counterOf(parent) });
  }
  function* withEarly(step: Step): Generator<Step> {
    const [advance, token] = [advances.get(step.path), tokens.get(step.path)];
    yield advance || token ? { ...step, keepsNext: true } : step;
    if (advance) yield advance;
    if (token) yield* withEarly(token);
  }
  return function* () {
    for (const step of inTreeOrder()) if (step.kind !== 'advance' && !isToken(step)) yield* withEarly(step);
  };
}
