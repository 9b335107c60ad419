import { stat } from 'node:fs/promises';
import type { ChangeListing } from '@zkl/client-sdk/internal';
import { formatZxid, hexZxid } from '../base/zxid.js';
import { canConfirm } from '../framework/confirm.js';
import type { Context } from '../framework/context.js';
import { showName } from '../output/bytes.js';
import { commandLine } from '../framework/command-line.js';
import { UsageError } from '../output/explain-error.js';
import { refused } from '../transfer/errors.js';
import { parseMoment, requirePast } from '../transfer/moment.js';
import { pathInBackup, readBackupSubtree } from '../transfer/read-backup.js';
import { readSubtree, requirePath } from '../transfer/read-source.js';
import { EXIT_DIFFERENT } from '../transfer/run-plan.js';
import type { TransferOptions } from '../transfer/transfer-options.js';
import { parseAuthors, requireAuthors, requireWrites } from './by-author.js';
import { chooseMoment, reaches, requireFile } from './earlier-state.js';
import { LoggedChanges } from './logged-changes.js';
import { describeUndo, readClusterName } from './question.js';
import { RecentChanges } from './recent-changes.js';
import { type EarlierTree, targetOf } from './target.js';
import { writeUndo } from './write-undo.js';

/** The options of `undo`. */
export interface UndoOptions extends Pick<TransferOptions, 'dryRun' | 'hideValues' | 'dropAcls'> {
  readonly at?: string | undefined;
  readonly from?: string | undefined;
  readonly by?: string | undefined;
}

/** Brings a subtree back to an earlier state. @returns The exit code. */
export async function runUndo(context: Context, root: string, options: UndoOptions): Promise<number> {
  const beganMs = performance.now();
  const { output } = context;
  const { from, dryRun } = options;
  const fromWords = from === undefined ? [] : ['--from', from];
  const by = options.by === undefined ? undefined : parseAuthors(options.by);
  const kept = [...(by ? ['--by', options.by!] : []), ...fromWords, ...(options.dropAcls ? ['--drop-acls'] : [])];
  requirePath(root);
  const until = options.at === undefined ? undefined : parseMoment('--at', options.at);
  if (by !== undefined && until === undefined)
    throw new UsageError(
      '--by requires --at; nothing was changed',
      'Take both from one line of the list in `history <path> -R`.',
    );
  if (from !== undefined && until === undefined) await requireFile(context, root, from);
  if (from === undefined) await requirePast(context, root, until);
  // Loading a backup takes long, so it comes before the present state is read.
  const backup = from === undefined ? undefined : await readBackupSubtree(from, pathInBackup(context, root), until);
  const hasLog = by !== undefined && backup !== undefined && (await stat(from!)).isDirectory();
  const log = hasLog ? await LoggedChanges.read(context, root, from!, backup.zxid) : undefined;
  using present = await readSubtree(context, root, { withAttributes: true, withZxids: backup !== undefined });
  const isEnough = (listing: ChangeListing): boolean =>
    backup ? listing.rememberedAfter <= backup.zxid : until !== undefined && reaches(listing, until);
  const recent = await RecentChanges.read(context, present, isEnough, log);
  const cluster = backup || canConfirm(context) ? await readClusterName(context) : undefined;
  const isForeign = !!backup?.clusterUuid && !!cluster?.uuid && backup.clusterUuid !== cluster.uuid;
  if (isForeign && by !== undefined)
    throw new UsageError(
      `${from} is of another cluster, or from before a restore; nothing was changed`,
      'Leave out --by.',
    );
  const origin = isForeign ? 'foreign' : backup ? 'backup' : 'history';
  const { at, doubts } = chooseMoment(context, recent, { present, until, backup, origin, by, dryRun, kept });
  if (by !== undefined) requireWrites(requireAuthors(recent.listing, at), at, by);
  const past: EarlierTree = {
    root,
    zxid: at,
    entries: () => backup ?? recent.rewind(present, at),
    isBackup: backup !== undefined,
    isForeign,
    by,
  };
  output.note(
    by
      ? `taking back the writes of client ${options.by} to ${showName(root)} after zxid ${formatZxid(at)}`
      : `going back to ${showName(root)} at zxid ${formatZxid(at)}`,
  );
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
  const isDefault = until === undefined && backup === undefined;
  const undo = { past, isDefault, present, recent, log, target, notes, isComplete, describe, options, kept, beganMs };
  const code = await writeUndo(context, undo);
  return isComplete || dryRun === true ? code : EXIT_DIFFERENT;
}
