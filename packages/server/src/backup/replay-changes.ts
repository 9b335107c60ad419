import { compareZxid, sameZxid, ZXID_ZERO, type Zxid } from '@zkl/consensus';
import { ChangeHistory, ChangeView, type ZnodeStateMachine } from '@zkl/state-machine';
import { unusable } from './backup-error.ts';
import { readBackupHead } from './backup-file.ts';
import { isFollowFolder, logsAfter, type FollowFiles } from './continuous-backup-file-names.ts';
import { listWhole, replayFrom } from './load-backup.ts';
import { searchFollowFiles } from './search-directory-by-time.ts';
import { momentOf, type Moment, type Until } from './restore-point.ts';

/**
 * The change history must hold the changes of one block. A block can delete every znode of the
 * backup, so their number is added. Memory is allocated only as it is used.
 */
export const BLOCK_CHANGES_MAX = 400_000;
export const BLOCK_BYTES_MAX = 256 * 1024 * 1024;

/** Receives the contents of a directory in order. An exception ends the replay. */
export interface ChangeVisitor {
  /** The state from which the following changes start: at first, and again after each gap. */
  readonly onState: (state: ZnodeStateMachine) => void;
  /** The view is valid only during the call. */
  readonly onChange: (change: ChangeView, timeMs: number) => void;
  /** Receives the changes up to `since`. Default: `onChange`. */
  readonly onEarlierChange?: (change: ChangeView, timeMs: number) => void;
  /** The changes after `from`, up to and including `to`, are unknown. */
  readonly onGap: (from: Moment, to: Moment) => void;
}

/**
 * Replays a directory of `zkl backup follow`, and reports every change of a znode. It starts at the
 * newest full backup that is not after `since`, and otherwise at the oldest.
 *
 * @returns The range that was replayed, and sentences about what could not be verified.
 * @throws BackupError
 */
export async function replayChanges(
  directory: string,
  since: Until | undefined,
  visitor: ChangeVisitor,
): Promise<{ readonly from: Moment; readonly to: Moment; readonly warnings: readonly string[] }> {
  const files = (await isFollowFolder(directory)) ? await listWhole(directory) : undefined;
  if (files === undefined) throw unusable(`${directory} is not a directory that \`zkl backup follow\` has written`);
  const isInRange = await isAfterSince(directory, files, since);
  const backups = [];
  for (const file of files.backups) backups.push({ ...file, head: await readBackupHead(file.path) });
  const first = Math.max(
    0,
    backups.findLastIndex((backup) => !isInRange(backup.zxid, backup.chain)),
  );
  const warnings: string[] = [];
  const view = new ChangeView();
  let reached: Moment = { zxid: ZXID_ZERO, timeMs: 0 };
  let chain: number | undefined;
  for (const backup of backups.slice(first)) {
    if (backup.chain === chain && compareZxid(backup.zxid, reached.zxid) <= 0) continue;
    const history = new ChangeHistory({
      changesMax: BLOCK_CHANGES_MAX + backup.head.znodes,
      bytesMax: BLOCK_BYTES_MAX,
    });
    const skipTo = (state: ZnodeStateMachine): void => {
      const isFirst = chain === undefined;
      if (!isFirst && sameZxid(reached.zxid, state.appliedZxid)) return;
      if (!isFirst) visitor.onGap(reached, momentOf(state));
      reached = momentOf(state);
      visitor.onState(state);
    };
    const onApplied = (state: ZnodeStateMachine): void => {
      let position = history.positionAfter(reached.zxid);
      if (position === undefined) return skipTo(state);
      while (history.read(position++, view)) {
        if (visitor.onEarlierChange === undefined || isInRange(view.zxid, backup.chain))
          visitor.onChange(view, state.lastWriteMs);
        else visitor.onEarlierChange(view, state.lastWriteMs);
      }
      reached = momentOf(state);
    };
    const onLoaded = (state: ZnodeStateMachine): void => {
      skipTo(state);
      chain = backup.chain;
    };
    const { digests } = await replayFrom(backup, logsAfter(backup, files), undefined, { history, onLoaded, onApplied });
    if (digests.mismatch !== undefined) warnings.push(`The changes are not verified: ${digests.mismatch.message}.`);
  }
  return { from: backups[first]!.head, to: reached, warnings };
}

/**
 * Returns a test of whether a write of a chain is after `since`. An ambiguous time stands for the
 * earliest write, so that no change is hidden.
 */
async function isAfterSince(
  directory: string,
  files: FollowFiles,
  since: Until | undefined,
): Promise<(zxid: Zxid, chain: number) => boolean> {
  if (since === undefined) return () => true;
  if ('zxid' in since) return (zxid) => compareZxid(zxid, since.zxid) > 0;
  const start = (await searchFollowFiles(directory, files, since.timeMs)).earliest;
  return (zxid, chain) => start === undefined || (chain - start.chain || compareZxid(zxid, start.zxid)) > 0;
}
