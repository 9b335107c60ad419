import { isQueueItem } from '@zkl/client-sdk/internal/tools';
import { isCopiedItem } from './copied-queue-items.js';
import { Ancestors } from './subtree-entry.js';
import { refused } from './errors.js';
import type { Step } from './plan-changes.js';
import { isSetting, RECIPES } from './protect-recipe-znodes.js';
import { Examples } from './print-progress.js';
import type { TransferOptions } from './transfer-options.js';

/**
 * Finds the steps that would set a job's record or a fencing token back, or replace an enqueued
 * item. The destination must have been read with its zxids. Each update fails if its znode has
 * changed since, so none is missed.
 */
export class RewindCheck {
  readonly #ancestors = new Ancestors();
  readonly #rewound = new Examples();

  add({ kind, path, wanted, current }: Step): void {
    if (wanted === undefined || current === undefined) return;
    const parent = this.#ancestors.visit(current);
    if (kind !== 'update' || isSetting(path, current, parent)) return;
    // A queue that has been empty issues its numbers again, so an equal name may be another item.
    if (isQueueItem(path) && !isCopiedItem(path, current)) return this.#rewound.add(path);
    for (const { layout } of RECIPES) {
      layout(path, current, (marked, policy) => {
        if (marked === path && policy.kind === 'latest' && policy.isRewind?.(current.data, wanted.data))
          this.#rewound.add(path);
      });
    }
  }

  /** Returns notes for a dry run. @throws CommandError REWIND_REFUSED */
  finish({ force, dryRun, check }: TransferOptions): string[] {
    if (this.#rewound.count === 0 || force === true) return [];
    const what = `the source has an earlier job record or fencing token, or another queue item, for ${this.#rewound.describe('znode')}`;
    if (dryRun === true || check === true) return [`Writing will require --force, because ${what}.`];
    throw refused(
      'REWIND_REFUSED',
      `${what}, so a job would run again, a stale lock holder could write, or an item would be lost`,
      'Name a path without them, or remove the jobs, fenced values and items from the source. To go back to an earlier state, use `undo`. To write them anyway, add --force.',
    );
  }
}
