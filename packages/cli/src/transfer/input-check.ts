import type { SyntaxCheck } from './check-value-syntax.ts';
import { invalidInput, refused } from './errors.ts';
import type { Step } from './plan-changes.ts';
import { Examples } from './print-progress.ts';
import type { Totals } from './run-plan.ts';
import type { TransferOptions } from './transfer-options.ts';

const PROBLEMS_SHOWN_MAX = 10;

/** Finds signs that the input of `apply` or `import` is broken, or is meant for another path. */
export class InputCheck {
  readonly #root: string;
  readonly #options: TransferOptions;
  readonly #checkSyntax: SyntaxCheck;
  readonly #problems: string[] = [];
  #problemCount = 0;
  /** The znodes that pruning deletes, or whose data it clears. */
  readonly #lost = new Examples();
  /** Without those of recipes, which have their own notes. */
  readonly #kept = new Examples();
  #hasCommonValue = false;

  constructor(root: string, options: TransferOptions, checkSyntax: SyntaxCheck) {
    this.#root = root;
    this.#options = options;
    this.#checkSyntax = checkSyntax;
  }

  add({ kind, path, wanted, current }: Step): void {
    if (kind === 'delete' || (kind === 'update' && wanted?.data === undefined)) this.#lost.add(path);
    if (kind === 'kept' && current?.recipe === undefined) this.#kept.add(path);
    if (wanted?.data === undefined || wanted.isSuperseded) return;
    // Unrelated trees often share the names of parents, such as `db`, and they always share a root.
    const isValue = !current?.sequence || Boolean(wanted.data?.length && current.data?.length);
    this.#hasCommonValue ||= current !== undefined && wanted.path !== '' && isValue;
    if (this.#options.strict === false) return;
    const problem = wanted.data && this.#checkSyntax(path, wanted.data, this.#options.hideValues === true);
    if (problem && ++this.#problemCount <= PROBLEMS_SHOWN_MAX) this.#problems.push(problem);
  }

  /** Returns notes for the user. @throws CommandError INVALID_INPUT, PRUNE_REFUSED */
  finish({ extra }: Totals): string[] {
    const more = this.#problemCount - this.#problems.length;
    const problems = more > 0 ? [...this.#problems, `${more} more values have syntax errors`] : this.#problems;
    if (problems.length > 0)
      throw invalidInput('the input', problems.join('; '), 'Correct it. To store it as it is, add --no-strict.');
    const notes: string[] = [];
    if (extra.count > 0) notes.push(`The input does not have ${extra.describe('znode')}: see --prune.`);
    const kept = this.#kept;
    if (kept.count > 0)
      notes.push(
        `Not pruned: ${kept.describe('znode')}, being ephemeral, hidden, excluded, or a parent of a kept one.`,
      );
    return [...notes, ...this.#checkPruning()];
  }

  #checkPruning(): string[] {
    const { force, dryRun, check, maxDelete = Infinity } = this.#options;
    const [root, lost] = [this.#root, this.#lost];
    const isTooMany = lost.count > maxDelete;
    if (!isTooMany && (lost.count === 0 || force === true || (root !== '/' && this.#hasCommonValue))) return [];
    const suspicion = this.#hasCommonValue
      ? '/ holds the data of all applications'
      : `the input has no value in common with ${root}`;
    const [reason, remedy] = isTooMany
      ? [`--max-delete is ${maxDelete}`, `--max-delete ${lost.count}`]
      : [suspicion, '--force'];
    if (dryRun === true || check === true) return [`Pruning will require ${remedy}, because ${reason}.`];
    const what = `--prune would delete ${lost.describe('znode')}, and ${reason}`;
    throw refused(
      'PRUNE_REFUSED',
      what,
      `Check the input and the path with --dry-run. If they are right, add ${remedy}.`,
    );
  }
}
