import { type Client, isZklError } from '@zkl/client-sdk';
import { isQueueItem } from '@zkl/client-sdk/internal/tools';
import { answer, callOptions, type Context } from '../framework/context.ts';
import { CommandError, EXIT_FAILED, EXIT_OK, EXIT_UNKNOWN, explainError, NO_EFFECT } from '../output/explain-error.ts';
import type { JsonObject } from '../output/output.ts';
import { countOf } from '../output/stat.ts';
import { forEachItem, parentOf } from './subtree-entry.ts';
import { isWrite, type Step } from './plan-changes.ts';
import { PlanCheck } from './plan-check.ts';
import { Examples, printAll, progress, showNotes } from './print-progress.ts';
import { diffLines, writtenLines } from './show-changes.ts';
import type { Snapshot } from './read-live-subtree.ts';
import { Batcher, writeChanges } from './write-changes.ts';
import type { TransferOptions } from './transfer-options.ts';

/** The exit code of `--check` if there are differences. */
export const EXIT_DIFFERENT = 4;
/** How many of the writes are listed afterwards. */
const LISTED_MAX = 100;

export const RESUME_HINT = 'Run the command again to finish: it skips what is already done.';

/** The steps of a plan by their kind. */
export type Totals = Readonly<Record<Step['kind'], Examples>>;

/** A plan, and how its command wants it to be checked and reported. */
export interface Job {
  /** The fields that identify the command in its JSON result. */
  readonly result: JsonObject;
  /** Returns further fields of that result, once the plan has been carried out. */
  readonly details?: () => JsonObject;
  readonly destination: Snapshot;
  /** The source cannot say which znodes are containers or have a TTL, as a directory cannot. */
  readonly lacksKinds?: boolean;
  /** The plan refreshes a copy, so the queue items that it creates get a mark. */
  readonly isRefresh?: boolean;
  /** Returns the steps. It is called for each pass: to check, to write and to print. */
  readonly steps: () => Iterable<Step>;
  /** Called before the first write. Throws to refuse the plan, or returns notes for the user. */
  readonly review: (totals: Totals) => Promise<readonly string[]>;
  /** Called for each step, before `review`. */
  readonly inspect?: (step: Step) => void;
  /** Called before the first of several transactions. Returns what to do if the command stops. */
  readonly beforeSplit?: () => Promise<string>;
  /** Called after each transaction, with its last write, which may create a missing ancestor. */
  readonly onCommitted?: (last: Step) => void;
  /** Called after the last write, with its zxid. Throws if the result is not the wanted one. */
  readonly verify?: (zxid: bigint) => Promise<void>;
  /** Called before the first write, once the differences have been printed. Throws to stop. */
  readonly confirm?: (() => Promise<void>) | undefined;
  /** For `cp` and `mv`: the result in place of the list of writes. A dry run then shows no data. */
  readonly summary?: () => string;
  /** Follows the number of znodes if nothing changes. Default: `up to date`. */
  readonly unchangedText?: string | undefined;
  /** What to do if the command has stopped after a part of its writes. */
  readonly resumeHint: string;
  /** What to do if another client has changed a znode meanwhile. */
  readonly changedHint: (isPartial: boolean) => string;
  readonly options: TransferOptions;
  readonly beganMs: number;
}

/** Checks a plan completely, then writes it or shows it as a diff. @returns The exit code. */
export async function runPlan(context: Context, job: Job): Promise<number> {
  const { output, signal } = context;
  const { destination, options } = job;
  const client = await context.connection.client();
  const parents = await missingParents(context, client, destination);
  const check = new PlanCheck(options, job.lacksKinds === true);
  function* steps(): Generator<Step> {
    let isFirst = true;
    for (const step of job.steps()) {
      if (step.kind === 'advance' && !check.canAdvance) continue;
      if (isFirst && step.kind === 'create') yield* parents;
      isFirst = false;
      const isCopiedItem = job.isRefresh && check.canAdvance && step.kind === 'create' && isQueueItem(step.path);
      yield isCopiedItem ? { ...step, isCopiedItem } : step;
    }
  }
  function* writes(): Generator<Step> {
    for (const step of steps()) if (isWrite(step)) yield step;
  }
  const inspect = (step: Step): void => {
    check.add(step);
    job.inspect?.(step);
  };
  let { totals, transactions } = await survey(steps(), signal, inspect);
  const reviewed = await job.review(totals).catch((error: unknown) => {
    throw explainFailure(error, job, 0, 0);
  });
  const notes = [...reviewed, ...(await check.finish(context, destination.root))];
  if (!check.canAdvance) ({ totals, transactions } = await survey(steps(), signal));
  const count = totals.create.count + totals.update.count + totals.delete.count + totals.advance.count;
  const dryRun = options.dryRun === true || options.check === true;
  const exitCode = options.check === true && count > 0 ? EXIT_DIFFERENT : EXIT_OK;
  let written = { zxid: destination.zxid, transactions };
  const printDiff = async (): Promise<void> =>
    printAll(output, await diffLines(output, writes(), !job.summary && options.hideValues !== true), signal);
  if (count > 0 && !dryRun && job.confirm) {
    using _unconfirmed = exitCodeOnClosedPipe(context, EXIT_FAILED);
    await printDiff();
    // A long diff would scroll the notes out of sight.
    showNotes(output, notes);
    output.note(describePlan(totals, transactions));
    await job.confirm().catch((error: unknown) => {
      throw explainFailure(error, job, 0, 0);
    });
  } else showNotes(output, notes);
  if (count > 0 && !dryRun) written = await write(context, job, writes(), count, transactions);
  using _exit = exitCodeOnClosedPipe(context, exitCode);
  if (count > 0 && dryRun) await printDiff();
  // Ctrl-C must not turn a finished write into exit code 130, which says that nothing was written.
  else if (count > 0 && !job.summary && !job.confirm)
    await printAll(output, writtenLines(output, writes(), LISTED_MAX), signal).catch(() => undefined);
  const { create, update, delete: remove, unchanged } = totals;
  const counts = { created: create.count, updated: update.count, deleted: remove.count, unchanged: unchanged.count };
  const object = { ...job.result, dryRun, ...counts, ...job.details?.(), transactions: written.transactions, notes };
  await answer(context, { zxid: written.zxid, elapsedMs: performance.now() - job.beganMs }, object, () => [
    count > 0 && !dryRun && job.summary ? job.summary() : summarize(totals, dryRun, transactions, job.unchangedText),
  ]);
  return exitCode;
}

/** The steps that create the missing ancestors of the destination. */
async function missingParents(context: Context, client: Client, { root, zxid }: Snapshot): Promise<Step[]> {
  const steps: Step[] = [];
  for (let path = parentOf(root); path !== ''; path = parentOf(path)) {
    const exists = await client.exists(path, callOptions(context)).catch((error: unknown) => {
      // A caller who may not see this znode may not create it either.
      if (!isZklError(error, 'NO_AUTH')) throw error;
      return true;
    });
    if (exists) break;
    steps.unshift({ kind: 'create', path, wanted: { path, data: null }, since: zxid });
  }
  return steps;
}

async function survey(
  steps: Iterable<Step>,
  signal: AbortSignal,
  inspect?: (step: Step) => void,
): Promise<{ totals: Totals; transactions: number }> {
  const kinds = ['create', 'update', 'delete', 'advance', 'unchanged', 'extra', 'kept'];
  const totals = Object.fromEntries(kinds.map((kind) => [kind, new Examples()])) as Totals;
  const batcher = new Batcher();
  await forEachItem(steps, signal, (step) => {
    totals[step.kind].add(step.path);
    if (isWrite(step)) batcher.add(step);
    inspect?.(step);
  });
  return { totals, transactions: batcher.count };
}

function summarize(totals: Totals, dryRun: boolean, transactions: number, unchangedText = 'up to date'): string {
  const { create, update, delete: remove, unchanged } = totals;
  if (transactions === 0) return `no changes: ${countOf(unchanged.count, 'znode')} ${unchangedText}`;
  if (dryRun) return `dry run: ${describePlan(totals, transactions)}`;
  return `${create.count} created, ${update.count} updated, ${remove.count} deleted, ${unchanged.count} unchanged${describeCounters(totals, 'advanced')}`;
}

function describePlan(totals: Totals, transactions: number): string {
  const { create, update, delete: remove } = totals;
  const split = transactions > 1 ? `, in ${transactions} transactions` : '';
  return `${create.count} to create, ${update.count} to update, ${remove.count} to delete${describeCounters(totals, 'to advance')}${split}`;
}

function describeCounters({ advance }: Totals, verb: string): string {
  return advance.count === 0 ? '' : `, ${countOf(advance.count, 'sequence counter')} ${verb}`;
}

async function write(
  context: Context,
  job: Job,
  writes: Iterable<Step>,
  count: number,
  planned: number,
): Promise<{ zxid: bigint; transactions: number }> {
  const { output, signal } = context;
  using _exit = exitCodeOnClosedPipe(context, EXIT_UNKNOWN);
  let isAnnounced = false;
  const announce = async (): Promise<void> => {
    if (isAnnounced) return;
    isAnnounced = true;
    const advice = (await job.beforeSplit?.()) ?? 'If the command stops, run it again to finish.';
    const text = `${count} changes do not fit into one transaction, so they are not atomic. ${advice}`;
    output.event({ event: 'notAtomic', changes: count }, () => `${output.style.warn('note')}  ${text}`);
    await output.drained(signal);
  };
  if (planned > 1) await announce();
  const written = { zxid: 0n, transactions: 0 };
  let done = 0;
  const show = progress(output, () => `wrote ${done} of ${count} changes (${Math.floor((100 * done) / count)} %)`);
  try {
    await writeChanges(await context.connection.client(), writes, {
      call: callOptions(context),
      onSplit: announce,
      onCommitted: (batch, zxid) => {
        Object.assign(written, { zxid, transactions: written.transactions + 1 });
        job.onCommitted?.(batch.at(-1)!);
        show((done += batch.length));
      },
    });
    await job.verify?.(written.zxid);
  } catch (error) {
    throw explainFailure(error, job, done, count);
  }
  return written;
}

/** Says how far a failed command got. Exit code 3 means that something may have been written. */
function explainFailure(error: unknown, job: Job, done: number, count: number): unknown {
  const isUnknown = isZklError(error) && error.outcome === 'unknown';
  const { code, happened, hint } = explainError(error, false);
  if (code !== 'CHANGED' && done === 0 && !isUnknown) return error;
  if (done === 0 && !isUnknown) return new CommandError(code, happened, job.changedHint(false), { effect: NO_EFFECT });
  const again = job.resumeHint;
  const advice = code === 'CHANGED' ? job.changedHint(true) : isUnknown || !hint ? again : `${hint} ${again}`;
  const effect =
    done === 0
      ? 'UNKNOWN: the first transaction may have been applied, or may yet be'
      : done === count
        ? 'APPLIED: all changes were applied, but the subtree may not match the input'
        : `PARTIAL: ${done} of ${count} changes were applied${isUnknown ? ', and perhaps one more transaction' : ''}`;
  return new CommandError(code, happened, advice, { effect, exitCode: EXIT_UNKNOWN });
}

/** A closed standard output ends the process at once, with this exit code in place of 0. */
function exitCodeOnClosedPipe({ shell }: Context, code: number): Disposable {
  const previous = process.exitCode;
  if (!shell && code !== EXIT_OK) process.exitCode = code;
  return { [Symbol.dispose]: () => void (process.exitCode = previous) };
}
