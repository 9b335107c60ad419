import { formatZxid, hexZxid } from '../base/zxid.js';
import { canConfirm } from '../framework/confirm.js';
import type { Context } from '../framework/context.js';
import { showName } from '../output/bytes.js';
import { commandLine } from '../framework/command-line.js';
import { refused } from '../transfer/errors.js';
import { parseMoment, requireUnambiguous } from '../transfer/moment.js';
import { pathInBackup, readBackupSubtree } from '../transfer/read-backup.js';
import { readSubtree, requirePath } from '../transfer/read-source.js';
import { EXIT_DIFFERENT } from '../transfer/run-plan.js';
import type { TransferOptions } from '../transfer/transfer-options.js';
import { chooseMoment, reaches, requireFile } from './earlier-state.js';
import { describeUndo, readClusterName } from './question.js';
import { RecentChanges } from './recent-changes.js';
import { type EarlierTree, targetOf } from './target.js';
import { writeUndo } from './write-undo.js';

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
  const until = options.at === undefined ? undefined : parseMoment('--at', options.at);
  if (from !== undefined && until === undefined) await requireFile(context, root, from);
  if (from === undefined) await requireUnambiguous(context, root, until);
  // Loading a backup takes long, so it comes before the present state is read.
  const backup = from === undefined ? undefined : await readBackupSubtree(from, pathInBackup(context, root), until);
  using present = await readSubtree(context, root, { withAttributes: true, withZxids: backup !== undefined });
  const recent = await RecentChanges.read(context, present, (listing) =>
    backup ? listing.rememberedAfter <= backup.zxid : until !== undefined && reaches(listing, until),
  );
  const cluster = backup || canConfirm(context) ? await readClusterName(context) : undefined;
  const isForeign = !!backup?.clusterUuid && !!cluster?.uuid && backup.clusterUuid !== cluster.uuid;
  const origin = isForeign ? 'foreign' : backup ? 'backup' : 'history';
  const { at, doubts } = chooseMoment(context, recent, { present, until, backup, origin, dryRun, kept });
  const past: EarlierTree = {
    root,
    zxid: at,
    entries: () => backup ?? recent.rewind(present, at),
    isBackup: backup !== undefined,
    isForeign,
  };
  output.note(`going back to ${showName(root)} at zxid ${formatZxid(at)}`);
  using target = await targetOf(past, present, recent);
  if (!target.hasZnodes) {
    const what = `there is no znode ${showName(root)}, and there was none at zxid ${formatZxid(at)}`;
    throw refused('NO_NODE', what, `Check the path and --at with ${commandLine(context, ['history', root])}.`);
  }
  const isPartial = target.notRestored.length > 0;
  const source = commandLine(context, ['export', root, '--at', hexZxid(at), ...fromWords]);
  const whereToLook = `Not everything is back. --json lists these znodes, ${source} has their earlier values, and \`history <path>\` their later ones.`;
  const notes = [...(backup?.notes ?? []), ...target.notes, ...(isPartial ? [whereToLook] : []), ...doubts.notes];
  const describe = (): string[] => describeUndo(cluster!, past, recent, backup && { ...backup, from: from! });
  const isComplete = !isPartial && !doubts.isIncomplete;
  const undo = { past, present, recent, target, notes, isComplete, describe, options, kept, beganMs };
  const code = await writeUndo(context, undo);
  return isComplete || dryRun === true ? code : EXIT_DIFFERENT;
}
