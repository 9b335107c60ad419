import { randomUUID } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Context } from '../framework/context.js';
import { commandLine } from '../framework/command-line.js';
import { refused } from '../transfer/errors.js';
import type { Entry } from '../transfer/entry.js';
import type { Step } from '../transfer/plan.js';
import { inChunks } from '../transfer/report.js';
import { exportText } from '../transfer/write-export.js';
import type { RecipeZnodes } from './recipe-znodes.js';

/**
 * An export of what a large `undo` restores. The command's own writes can evict the mistake from
 * the change history, so after an interruption this file may be the only copy.
 */
export class RescueFile {
  /** How to use the file, as a sentence with a leading space. Empty until it is saved. */
  hint = '';
  readonly #context: Context;
  readonly #root: string;
  readonly #file = join(tmpdir(), `zkl-undo-${randomUUID().slice(0, 8)}.json`);

  constructor(context: Context, root: string) {
    this.#context = context;
    this.#root = root;
  }

  /** @throws CommandError TEMPORARY_FILE */
  async save(steps: Iterable<Step>, recipes: RecipeZnodes): Promise<void> {
    const { signal } = this.#context;
    try {
      await writeFile(this.#file, inChunks(exportText(restoredBy(steps, recipes))), {
        flag: 'wx',
        mode: 0o600,
        signal,
      });
    } catch (error) {
      if (signal.aborted) throw error;
      const what = `cannot write ${this.#file}: ${(error as Error).message}`;
      throw refused('TEMPORARY_FILE', what, 'Free some space there, or set TMPDIR to another directory.');
    }
    const line = commandLine(this.#context, ['import', this.#root, '--from-file', this.#file]);
    this.hint = ` If the change history is gone by then, run ${line}.`;
  }

  async remove(): Promise<void> {
    await rm(this.#file, { force: true });
  }
}

/** Leaves out tokens and jobs, because `import` would overwrite those that have since advanced. */
function* restoredBy(steps: Iterable<Step>, recipes: RecipeZnodes): Generator<Entry> {
  for (const { kind, path, wanted } of steps) {
    const role = recipes.roleOf(path);
    if ((kind === 'create' || kind === 'update') && role !== 'token' && role !== 'job') yield wanted!;
  }
}
