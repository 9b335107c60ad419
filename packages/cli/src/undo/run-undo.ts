import { stat } from 'node:fs/promises';
import type { ChangeListing } from '@zkl/client-sdk/internal/tools';
import { formatZxid, hexZxid } from '../base/format-zxid.ts';
import { canConfirm } from '../framework/confirm.ts';
import type { Context } from '../framework/context.ts';
import { escapeName } from '../output/format-value.ts';
import { commandLine } from '../framework/hints/format-suggested-command.ts';
import { UsageError } from '../output/explain-error.ts';
import { refused } from '../transfer/errors.ts';
import { parseMoment, requirePast } from '../transfer/point-in-time-options.ts';
import { pathInBackup, readBackupSubtree } from '../transfer/read-backup.ts';
import { readSubtree, requirePath } from '../transfer/read-source.ts';
import { EXIT_DIFFERENT } from '../transfer/run-plan.ts';
import type { TransferOptions } from '../transfer/transfer-options.ts';
import { showLastChanges } from './changes/show-last-changes.ts';
import { chooseChanges } from './choose-changes.ts';
import { earlierZxid, reaches, requireFile, unknownParts } from './restore-point.ts';
import { LoggedChanges } from './changes/logged-changes.ts';
import { describeUndo, readClusterName } from './restore/confirmation.ts';
import { RecentChanges } from './changes/recent-changes.ts';
import {
  isRevert,
  isSelected,
  optionsOf,
  parseAuthors,
  requireChanges,
  requireWrites,
  undoHint,
} from './selected-writes.ts';
import { type EarlierTree, targetOf } from './restore/target-tree.ts';
import { writeUndo } from './restore/write-undo.ts';

/** The options of `undo`. */
export interface UndoOptions extends Pick<TransferOptions, 'dryRun' | 'hideValues' | 'dropAcls'> {
  readonly at?: string | undefined;
  readonly to?: string | undefined;
  readonly limit?: number | undefined;
  readonly from?: string | undefined;
  readonly by?: string | undefined;
}

/** Takes back the writes that the options name, or that are chosen. @returns The exit code. */
export async function runUndo(context: Context, root: string, options: UndoOptions): Promise<number> {
  requirePath(root);
  if (options.at === undefined && isRevert(options))
    throw new UsageError(
      `${options.by === undefined ? '--to' : '--by'} requires --at; nothing was changed`,
      'Copy the options of a line in `history <path> -R`.',
    );
  if (options.at !== undefined || options.from !== undefined) return takeBack(context, root, options);
  const chosen = await chooseChanges(context, root, options);
  if (chosen === undefined) return 0;
  const by = chosen.by && [...chosen.by].map(hexZxid).join();
  return takeBack(context, root, { ...options, at: hexZxid(chosen.at), to: hexZxid(chosen.to!), by });
}

async function takeBack(context: Context, root: string, options: UndoOptions): Promise<number> {
  const beganMs = performance.now();
  const { output } = context;
  const { from, dryRun } = options;
  const fromWords = from === undefined ? [] : ['--from', from];
  const by = options.by === undefined ? undefined : parseAuthors(options.by);
  const kept = [...fromWords, ...(options.dropAcls ? ['--drop-acls'] : [])];
  const until = options.at === undefined ? undefined : parseMoment('--at', options.at);
  const end = options.to === undefined ? undefined : parseMoment('--to', options.to);
  if (from !== undefined && until === undefined) await requireFile(context, root, from);
  if (from === undefined) await requirePast(context, root, until);
  await requirePast(context, root, end);
  // Loading a backup takes long, so it comes before the present state is read.
  const backup = from === undefined ? undefined : await readBackupSubtree(from, pathInBackup(context, root), until);
  const hasLog = isRevert(options) && backup !== undefined && (await stat(from!)).isDirectory();
  const log = hasLog ? await LoggedChanges.read(context, root, from!, backup.zxid) : undefined;
  using present = await readSubtree(context, root, { withAttributes: true, withZxids: backup !== undefined });
  const isEnough = (listing: ChangeListing): boolean =>
    backup ? listing.rememberedAfter <= backup.zxid : reaches(listing, until!);
  const recent = await RecentChanges.read(context, present, isEnough, log);
  const cluster = backup || canConfirm(context) ? await readClusterName(context) : undefined;
  const isForeign = !!backup?.clusterUuid && !!cluster?.uuid && backup.clusterUuid !== cluster.uuid;
  if (isForeign && isRevert(options))
    throw new UsageError(
      `${from} is of another cluster, or from before a restore; nothing was changed`,
      'Leave out --to and --by.',
    );
  const at = backup?.zxid ?? earlierZxid(root, recent, until!, present.zxid);
  if (until === undefined && dryRun !== true && !canConfirm(context))
    throw new UsageError(
      'without a terminal to ask on, undo requires --at; nothing was changed',
      `Review the differences with --dry-run, then run ${undoHint(context, root, { at }, ...kept)}.`,
    );
  const selection = { at, to: end && earlierZxid(root, recent, end, present.zxid), by };
  const only = isRevert(selection) ? selection : undefined;
  if (only !== undefined) requireWrites(requireChanges(recent.listing, only), only);
  // People paste the zxid of the mistake itself, which is the state after it.
  if (!recent.lines.some(({ changes }) => isSelected({ at }, changes.at(-1)!)))
    showLastChanges(context, recent, { limit: options.limit });
  const unknown = isForeign ? [] : unknownParts(recent, at, backup !== undefined);
  const past: EarlierTree = {
    root,
    zxid: at,
    entries: () => backup ?? recent.rewind(present, at),
    isBackup: backup !== undefined,
    isForeign,
    only,
  };
  output.note(
    only
      ? `taking back the writes to ${escapeName(root)} with ${optionsOf(only).join(' ')}`
      : `going back to ${escapeName(root)} at zxid ${formatZxid(at)}`,
  );
  using target = await targetOf(past, present, recent);
  if (!target.hasZnodes) {
    const what = `there is no znode ${escapeName(root)}, and there was none at zxid ${formatZxid(at)}`;
    throw refused('NO_NODE', what, `Check the path and --at with ${commandLine(context, ['history', root])}.`);
  }
  const isPartial = target.notRestored.length > 0;
  const source = commandLine(context, ['export', root, '--at', hexZxid(at), ...fromWords]);
  const whereToLook = `Not everything is back. --json lists these znodes, ${source} has their earlier values, and \`history <path>\` their later ones.`;
  const notes = [...(backup?.notes ?? []), ...target.notes, ...(isPartial ? [whereToLook] : []), ...unknown];
  const describe = (): string[] => describeUndo(cluster!, past, recent, backup && { ...backup, from: from! });
  const isComplete = !isPartial && unknown.length === 0;
  const undo = { past, present, recent, log, target, notes, isComplete, describe, options, kept, beganMs };
  const code = await writeUndo(context, undo);
  return isComplete || dryRun === true ? code : EXIT_DIFFERENT;
}
