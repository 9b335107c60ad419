import { listChanges } from '@zkl/client-sdk/internal/tools';
import { hexZxid } from '../../base/format-zxid.ts';
import { commandLine } from '../../framework/hints/format-suggested-command.ts';
import { canConfirm, confirm } from '../../framework/confirm.ts';
import { callOptions, type Context } from '../../framework/context.ts';
import { CommandError, EXIT_UNKNOWN } from '../../output/explain-error.ts';
import { runPlan } from '../../transfer/run-plan.ts';
import type { Snapshot } from '../../transfer/read-live-subtree.ts';
import type { TransferOptions } from '../../transfer/transfer-options.ts';
import { lastChangesOf } from '../changes/show-last-changes.ts';
import type { LoggedChanges } from '../changes/logged-changes.ts';
import type { RecentChanges } from '../changes/recent-changes.ts';
import { requireRestored, requireSameWrites } from './conflict-checks.ts';
import { RescueFile } from './rescue-file.ts';
import { type Selection, undoHint } from '../selected-writes.ts';
import type { EarlierTree, Target } from './target-tree.ts';
import { undoSteps } from './undo-steps.ts';

/** An `undo` that has been decided. */
export interface Undo {
  readonly past: EarlierTree;
  readonly present: Snapshot;
  readonly recent: RecentChanges;
  readonly log: LoggedChanges | undefined;
  readonly target: Target;
  readonly notes: readonly string[];
  /** False if a selected write is not taken back, or may not be. */
  readonly isComplete: boolean;
  /** Returns the last lines before the question. */
  readonly describe: () => readonly string[];
  readonly options: TransferOptions;
  /** The words of the options that a repeated command needs too. */
  readonly kept: readonly string[];
  readonly beganMs: number;
}

/** Shows the differences, asks on a terminal, and writes them. @returns The exit code. */
export async function writeUndo(context: Context, undo: Undo): Promise<number> {
  const { output } = context;
  const { past, present, recent, target, options, kept, beganMs } = undo;
  const { root, zxid: at } = past;
  const { recipes } = recent.znodes;
  const steps = undoSteps(target, present, recipes);
  const selection = past.only ?? { at };
  const again = undoHint(context, root, selection, ...kept);
  const rescue = new RescueFile(context, root, steps, recipes);
  let reversal: Selection | undefined;
  try {
    const code = await runPlan(context, {
      result: {
        command: 'undo',
        path: root,
        at: hexZxid(at),
        undoAt: hexZxid(present.zxid),
        notRestored: target.notRestored,
        complete: undo.isComplete,
        lastChanges: output.json ? lastChangesOf(recent) : [],
      },
      details: () => ({ undoBy: [...(reversal?.by ?? [])].map(hexZxid)[0] ?? null }),
      destination: present,
      options,
      beganMs,
      steps,
      unchangedText: undo.notes.length > 0 ? 'unchanged, but see the notes' : undefined,
      review: () => Promise.resolve(undo.notes),
      confirm: canConfirm(context)
        ? async () => {
            for (const line of undo.describe()) output.note(line);
            await confirm(context, 'Apply these changes?');
            await requireSameWrites(context, past, present.zxid, steps(), undo.log);
          }
        : undefined,
      beforeSplit: async () => {
        if (!past.isBackup) await rescue.save();
        return `If the command stops, run ${again}.${rescue.hint}`;
      },
      onCommitted: (last) => (rescue.lastCommitted = last),
      verify: async (zxid) => {
        // In a revert, others may write anywhere, and each transaction has guarded its own znodes.
        if (past.only === undefined)
          await requireRestored(context, past, recent, { since: present.zxid, written: zxid });
        reversal = { at: present.zxid, ...(past.only && { to: zxid, by: await authorAt(context, root, zxid) }) };
      },
      get resumeHint(): string {
        return `Run ${again} to finish.${rescue.hint}`;
      },
      changedHint: () =>
        past.only === undefined
          ? `Other clients write there. To leave their writes, run ${commandLine(context, ['undo', root])} and choose the lines of the mistake.${rescue.hint}`
          : `Run ${again} again. It leaves all other writes.${rescue.hint}`,
    });
    await rescue.remove();
    if (reversal !== undefined) output.note(`${undoHint(context, root, reversal)} undoes this`);
    return code;
  } catch (error) {
    await (error instanceof CommandError && error.exitCode === EXIT_UNKNOWN ? rescue.trim() : rescue.remove());
    throw error;
  }
}

/** The author of this command's own write. A failure here must not hide the result. */
async function authorAt(context: Context, root: string, zxid: bigint): Promise<Selection['by']> {
  const client = await context.connection.client();
  const listed = listChanges(client, root, zxid, () => true, { ...callOptions(context), from: zxid });
  const own = (await listed.catch(() => undefined))?.changes.at(-1);
  return own?.zxid === zxid && own.author !== 0n ? new Set([own.author]) : undefined;
}
