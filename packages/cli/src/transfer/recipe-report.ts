import type { JsonObject } from '../output/output.ts';
import { type Entry, nameOf } from './subtree-entry.ts';
import type { Step } from './plan-changes.ts';
import { PARENT, RECIPES } from './protect-recipe-znodes.ts';
import { Examples } from './print-progress.ts';

/** How many paths of each recipe the JSON result lists. */
const PATHS_MAX = 1_000;

/** What follows the count, where the name of the recipe would claim too much. */
const DESCRIPTIONS: Readonly<Record<string, string>> = {
  claim: 'with a TTL, as of claim, only-one and node-cron',
  [PARENT]: 'that locks and other recipes use as parents',
};

/** Reports what a plan does with the znodes of recipes, as `markRecipes` marks them. */
export class RecipeReport {
  readonly #kept = new Map<string, { readonly examples: Examples; readonly paths: string[] }>();
  readonly #overwritten = new Examples();
  readonly #created = new Examples();
  /** In a new subtree, no recipe can have finished with what is created. */
  #isExisting = false;

  add({ kind, path, wanted, current }: Step): void {
    this.#isExisting ||= current !== undefined;
    if (kind === 'create' && this.#isExisting && isOfRecipe(path, wanted!)) this.#created.add(path);
    const recipe = current?.recipe;
    if (recipe === undefined) return;
    // For these, `keepLaterState` knows which value is the later one.
    const isChecked = recipe === 'queue' || recipe === 'schedule' || nameOf(path) === 'token';
    if (kind === 'update' && !isChecked) this.#overwritten.add(path);
    if (kind !== 'kept') return;
    const kept = this.#kept.getOrInsertComputed(recipe, () => ({ examples: new Examples(), paths: [] }));
    kept.examples.add(path);
    if (kept.paths.length < PATHS_MAX) kept.paths.push(path);
  }

  /** The field `kept` of the JSON result. */
  get kept(): JsonObject[] {
    return [...this.#kept].map(([recipe, { examples, paths }]) => ({ recipe, count: examples.count, paths }));
  }

  /** @param isExport - The input may have earlier states of recipes, which a directory has not. */
  notes(isExport: boolean): string[] {
    const notes = [...this.#kept].map(
      ([recipe, { examples }]) => `Kept ${examples.describe('znode')} ${DESCRIPTIONS[recipe] ?? `of ${recipe}`}.`,
    );
    if (notes.length > 0)
      notes.push("--prune keeps what looks like a recipe's state. If a znode is your own, delete it with `rm -r`.");
    if (isExport && this.#kept.has('queue'))
      notes.push(
        'In a copy, a kept item may be one that the original has delivered. It is then delivered again. ' +
          'If this is a standby copy that nobody uses, delete it, and create it with `import --prune`.',
      );
    if (isExport && this.#overwritten.count > 0)
      notes.push(
        `The input overwrites ${this.#overwritten.describe('znode')} of recipes, whose values may be later. ` +
          '`undo` restores a subtree without that.',
      );
    if (isExport && this.#created.count > 0)
      notes.push(
        `The input creates ${this.#created.describe('znode')} of recipes. An item that was already acknowledged ` +
          'is delivered again. `undo` restores a subtree without that.',
      );
    return notes;
  }
}

function isOfRecipe(path: string, entry: Entry): boolean {
  let isMarked = false;
  for (const { layout } of RECIPES) layout(path, entry, () => (isMarked = true));
  return isMarked;
}
