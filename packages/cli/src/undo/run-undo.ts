import { formatZxid, hexZxid } from '../base/zxid.js';
import { canConfirm, confirm } from '../framework/confirm.js';
import type { Context } from '../framework/context.js';
import { showName } from '../output/bytes.js';
import { commandLine } from '../framework/command-line.js';
import { CommandError, EXIT_UNKNOWN } from '../output/explain-error.js';
import { parseMoment, pathInBackup, readBackupSubtree } from '../transfer/read-backup.js';
import { readSubtree, requirePath } from '../transfer/read-source.js';
import { Examples } from '../transfer/report.js';
import { EXIT_DIFFERENT, runPlan } from '../transfer/run-plan.js';
import type { TransferOptions } from '../transfer/transfer-options.js';
import { atRequired, earlierZxid, reaches, requireFile, showOperations } from './earlier-state.js';
import { earlierTree } from './earlier-tree.js';
import { RecentChanges } from './recent-changes.js';
import { requireRestored, requireSameWrites } from './require-writes.js';
import { RescueFile } from './rescue-file.js';
import { targetOf } from './target.js';
import { undoLine } from './undo-line.js';
import { undoSteps } from './undo-steps.js';

/** The options of `undo`. */
export interface UndoOptions extends Pick<TransferOptions, 'dryRun' | 'hideValues' | 'dropAcls'> {
  readonly at?: string | undefined;
  readonly from?: string | undefined;
}

/** Brings a subtree back to an earlier state. @returns The exit code. */
export async function runUndo(context: Context, root: string, options: UndoOptions): Promise<number> {
  const beganMs = performance.now();
  const { output } = context;
  const { from, dryRun } = options;
  const fromWords = from === undefined ? [] : ['--from', from];
  const kept = [...fromWords, ...(options.dropAcls ? ['--drop-acls'] : [])];
  requirePath(root);
  const until = options.at === undefined ? undefined : await parseMoment('--at', options.at);
  if (from !== undefined && until === undefined) await requireFile(context, root, from);
  // Loading a backup takes long, so it comes before the present state is read.
  const backup = from === undefined ? undefined : await readBackupSubtree(from, pathInBackup(context, root), until);
  using present = await readSubtree(context, root, { withAttributes: true });
  const recent = await RecentChanges.read(context, present, (listing) =>
    backup ? listing.rememberedAfter <= backup.zxid : until !== undefined && reaches(listing, until),
  );
  const at = backup?.zxid ?? earlierZxid(root, recent, until, present.zxid);
  if (until === undefined && backup === undefined) showOperations(context, recent.operations());
  if (until === undefined && dryRun !== true && !canConfirm(context)) throw atRequired(context, root, at, kept);
  const past = earlierTree(present, recent, at, backup);
  output.note(`going back to ${showName(root)} at zxid ${formatZxid(at)}`);
  using target = await targetOf(past, present, recent);
  const steps = undoSteps(target, present, recent.recipes);
  const notRestored = new Examples();
  for (const path of target.notRestored) notRestored.add(path);
  const source = commandLine(context, ['export', root, '--at', hexZxid(at), ...fromWords]);
  const missing = `Not restored: ${notRestored.describe('znode')}, because that could repeat work or replace a newer znode. --json lists them all, and ${source} has their values.`;
  const again = undoLine(context, root, at, ...kept);
  const rescue = new RescueFile(context, root);
  let isWritten = false;
  try {
    const code = await runPlan(context, {
      result: {
        command: 'undo',
        path: root,
        at: hexZxid(at),
        undoAt: hexZxid(present.zxid),
        notRestored: target.notRestored,
      },
      destination: present,
      options,
      beganMs,
      steps,
      review: async () => [...(backup?.notes ?? []), ...target.notes, ...(notRestored.count > 0 ? [missing] : [])],
      confirm: canConfirm(context)
        ? async () => {
            await confirm(context, 'Apply these changes?');
            await requireSameWrites(context, past, present.zxid, steps());
          }
        : undefined,
      beforeSplit: async () => {
        if (backup === undefined) await rescue.save(steps(), recent.recipes);
        return `If the command stops, run ${again}.${rescue.hint}`;
      },
      verify: async (zxid) => {
        isWritten = true;
        await requireRestored(context, past, recent, { since: present.zxid, written: zxid });
      },
      get resumeHint(): string {
        return `Run ${again} to finish.${rescue.hint}`;
      },
      changedHint: () =>
        `Stop the client that writes there, or undo a smaller subtree. Then review the differences with ${undoLine(context, root, at, ...kept, '--dry-run')}.${rescue.hint}`,
    });
    await rescue.remove();
    if (isWritten) output.note(reversalHint(context, root, present.zxid, recent));
    return notRestored.count > 0 && dryRun !== true ? EXIT_DIFFERENT : code;
  } catch (error) {
    if (!(error instanceof CommandError) || error.exitCode !== EXIT_UNKNOWN) await rescue.remove();
    throw error;
  }
}

/** With servers before release 0.11, only `export` can read the earlier state. */
function reversalHint(context: Context, root: string, before: bigint, { listing }: RecentChanges): string {
  if (listing !== undefined) return `${undoLine(context, root, before)} undoes this`;
  return `${commandLine(context, ['export', root, '--at', hexZxid(before)])} has the values from before this`;
}
