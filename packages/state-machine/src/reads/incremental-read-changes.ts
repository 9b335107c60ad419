import type { ChangeHistory } from '../history/change-history.ts';
import { ChangeView } from '../history/change-view.ts';

/**
 * A read that takes several steps. Its driver may apply blocks at each `yield`. The result is that
 * of the same read in one step, on the state in which the last step ran.
 */
export type ReadSteps<T> = Generator<void, T, void>;

/** Runs all remaining steps at once. */
export function finishRead<T>(steps: ReadSteps<T>): T {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

/** Tells a read in steps what has changed since its previous step. */
export class ChangeTail {
  readonly #history: ChangeHistory;
  readonly #countAttributeChanges: () => number;
  readonly #view = new ChangeView();
  #position: number;
  #attributeChanges: number;

  constructor(history: ChangeHistory, countAttributeChanges: () => number) {
    this.#history = history;
    this.#countAttributeChanges = countAttributeChanges;
    this.#position = history.end;
    this.#attributeChanges = countAttributeChanges();
  }

  /**
   * Visits the changes since the last call. Returns false, and visits none, if some are no longer
   * in the history: the read must then start over.
   */
  read(visit: (change: ChangeView) => void): boolean {
    const { first, end } = this.#history;
    let position = this.#position;
    this.#position = end;
    if (position < first) return false;
    for (; position < end; position++) {
      this.#history.read(position, this.#view);
      visit(this.#view);
    }
    return true;
  }

  /**
   * For each changed znode and its ancestors, how many levels below it the nearest change is.
   * Undefined if any znode may have changed.
   */
  distances(): ReadonlyMap<string, number> | undefined {
    const distances = new Map<string, number>();
    const isComplete = this.read((change) => {
      let { path } = change;
      for (let levels = 0; levels < (distances.get(path) ?? Infinity); levels++) {
        distances.set(path, levels);
        path = path.slice(0, path.lastIndexOf('/')) || '/';
      }
    });
    return this.takeAttributeChange() || !isComplete ? undefined : distances;
  }

  /** Whether an ACL, a quota or a sequence was set since the last call. The history lacks these. */
  takeAttributeChange(): boolean {
    const before = this.#attributeChanges;
    this.#attributeChanges = this.#countAttributeChanges();
    return this.#attributeChanges !== before;
  }
}
