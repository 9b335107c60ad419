import { hexZxid } from '../base/zxid.js';
import { canConfirm, confirm } from '../framework/confirm.js';
import type { Context } from '../framework/context.js';
import { CommandError, EXIT_UNKNOWN } from '../output/explain-error.js';
import { runPlan } from '../transfer/run-plan.js';
import type { Snapshot } from '../transfer/snapshot.js';
import type { TransferOptions } from '../transfer/transfer-options.js';
import { lastChangesOf } from './change-list.js';
import type { LoggedChanges } from './logged-changes.js';
import { authorAt, OtherClients, revertHint } from './other-clients.js';
import type { RecentChanges } from './recent-changes.js';
import { requireRestored, requireSameWrites } from './require-writes.js';
import { RescueFile } from './rescue-file.js';
import type { EarlierTree, Target } from './target.js';
import { undoLine } from './undo-line.js';
import { undoSteps } from './undo-steps.js';

/** An `undo` that has been decided. */
export interface Undo {
  readonly past: EarlierTree;
  /** The user has not chosen the earlier state. */
  readonly isDefault: boolean;
  readonly present: Snapshot;
  readonly recent: RecentChanges;
  readonly log: LoggedChanges | undefined;
  readonly target: Target;
  readonly notes: readonly string[];
  /** False if a part of the mistake stays, or probably does. */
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
  const again = undoLine(context, root, at, ...kept);
  const rescue = new RescueFile(context, root, steps, recipes);
  const others = new OtherClients(past, recent);
  let isWritten = false;
  let undoBy: string | undefined;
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
      details: () => ({ undoBy: undoBy ?? null }),
      destination: present,
      options,
      beganMs,
      steps,
      unchangedText: undo.notes.length > 0 ? 'unchanged, but see the notes' : undefined,
      inspect: (step) => others.inspect(step),
      review: () => Promise.resolve([...others.notes(), ...undo.notes]),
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
      onCommitted: (writes) => (rescue.committed += writes),
      verify: async (zxid) => {
        isWritten = true;
        // With --by, others may write anywhere, and each transaction has guarded its own znodes.
        if (past.by !== undefined) undoBy = await authorAt(context, root, zxid);
        else await requireRestored(context, past, recent, { since: present.zxid, written: zxid });
      },
      get resumeHint(): string {
        return `Run ${again} to finish.${rescue.hint}`;
      },
      changedHint: () =>
        past.by === undefined
          ? `Stop the client that writes there, or undo a smaller subtree. Then review the differences with ${undoLine(context, root, at, ...kept, '--dry-run')}.${rescue.hint}`
          : `Run ${again} again. It leaves what other clients have written.${rescue.hint}`,
    });
    await rescue.remove();
    if (isWritten)
      output.note(`${undoLine(context, root, present.zxid, ...(undoBy ? ['--by', undoBy] : []))} undoes this`);
    return code;
  } catch (error) {
    await (error instanceof CommandError && error.exitCode === EXIT_UNKNOWN ? rescue.trim() : rescue.remove());
    if (!(error instanceof CommandError) || error.code !== 'CHANGED') throw error;
    const hint = await revertHint(context, undo);
    throw hint === undefined ? error : new CommandError(error.code, error.message, hint + rescue.hint, error);
  }
}
