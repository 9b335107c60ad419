import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import type { Context } from '../../framework/context.ts';
import { commandLine } from '../../framework/hints/format-suggested-command.ts';
import type { Entry } from '../../transfer/subtree-entry.ts';
import { refused } from '../../transfer/errors.ts';
import { isWrite, type Step } from '../../transfer/plan-changes.ts';
import { inChunks } from '../../transfer/print-progress.ts';
import { OPERATIONS_MAX } from '../../transfer/write-changes.ts';
import { exportText } from '../../transfer/write-export.ts';
import type { RecipeZnodes } from '../rules/recipe-znodes.ts';

/** Above every zxid. */
const TOKEN_MAX = 2n ** 63n - 1n;
/** How long a command that has stopped waits to learn the outcome of its last transaction. */
const OUTCOME_TIMEOUT_MS = 2_000;

/**
 * An export of what a large `undo` has yet to restore. The command's own writes can evict the
 * mistake from the change history, so after an interruption this file may be the only copy.
 */
export class RescueFile {
  /** How to use the file, as a sentence with a leading space. Empty until it is saved. */
  hint = '';
  /** The last write that is known to be committed. */
  lastCommitted: Step | undefined;
  readonly #context: Context;
  readonly #root: string;
  readonly #steps: () => Iterable<Step>;
  readonly #recipes: RecipeZnodes;
  readonly #file = join(tmpdir(), `zkl-undo-${randomUUID().slice(0, 8)}.json`);

  constructor(context: Context, root: string, steps: () => Iterable<Step>, recipes: RecipeZnodes) {
    this.#context = context;
    this.#root = root;
    this.#steps = steps;
    this.#recipes = recipes;
  }

  /** @throws CommandError TEMPORARY_FILE */
  async save(): Promise<void> {
    const { signal } = this.#context;
    try {
      await this.#write(new Set(), signal);
    } catch (error) {
      if (signal.aborted) throw error;
      const what = `cannot write ${this.#file}: ${(error as Error).message}`;
      throw refused('TEMPORARY_FILE', what, 'Free some space there, or set TMPDIR to another directory.');
    }
    const line = commandLine(this.#context, ['import', this.#root, '--no-strict', '--from-file', this.#file]);
    this.hint = ` If the change history is gone by then, run ${line}.`;
  }

  /**
   * Removes what has been written, because `import` would bring back an item that has since been
   * acknowledged, or lower a fenced value. If that fails, the complete file stays.
   */
  async trim(): Promise<void> {
    if (this.hint === '') return;
    const client = await this.#context.connection.client();
    const uncertain: string[] = [];
    let count = 0;
    for (const { kind, path } of this.#remaining()) {
      if (++count > OPERATIONS_MAX) break;
      if (kind === 'create' && this.#recipes.policyOf(path).kind === 'latest') uncertain.push(path);
    }
    const exists = (path: string): Promise<unknown> => client.exists(path, { timeoutMs: OUTCOME_TIMEOUT_MS });
    const stats = await Promise.all(uncertain.map((path) => exists(path).catch(() => undefined)));
    await this.#write(new Set(uncertain.filter((_, at) => stats[at]))).catch(() => undefined);
  }

  async remove(): Promise<void> {
    await rm(this.#file, { force: true });
  }

  #write(omitted: ReadonlySet<string>, signal?: AbortSignal): Promise<void> {
    return replaceFile(this.#file, inChunks(exportText(this.#entries(omitted))), { mode: 0o600, signal });
  }

  *#remaining(): Generator<Step> {
    const last = this.lastCommitted;
    // The missing ancestors of the root are written first, and are not among the steps.
    let isRemaining = last === undefined || last.path.length < this.#root.length;
    for (const step of this.#steps()) {
      if (isRemaining && isWrite(step)) yield step;
      isRemaining ||= step.kind === last?.kind && step.path === last.path;
    }
  }

  /**
   * `import` overwrites whatever has advanced since. So a job's record is left out, and a token is
   * one that no earlier holder reaches. `fencedSet` takes that for a token from another cluster,
   * which the next holder replaces.
   */
  *#entries(omitted: ReadonlySet<string>): Generator<Entry> {
    for (const { kind, path, wanted, since } of this.#remaining()) {
      if ((kind !== 'create' && kind !== 'update') || omitted.has(path)) continue;
      const policy = this.#recipes.policyOf(path);
      if (policy.kind === 'latest' && policy.ifForgotten === 'empty') continue;
      const data = policy.kind === 'latest' ? policy.superseding?.(wanted!.data, TOKEN_MAX, since) : undefined;
      yield data ? { ...wanted!, data } : wanted!;
    }
  }
}
