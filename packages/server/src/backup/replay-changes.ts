import { compareZxid, sameZxid, ZXID_ZERO } from '@zkl/consensus';
import { ChangeHistory, ChangeView, type ZnodeStateMachine } from '@zkl/state-machine';
import { unusable } from './backup-error.js';
import { readBackupHead } from './backup-file.js';
import { isFollowFolder, logsAfter } from './follow-files.js';
import { isAfter, listWhole, replayFrom, type Moment, type Until } from './load-backup.js';

/**
 * The change history must hold the changes of one block. A block can delete every znode of the
 * backup, so their number is added. Memory is allocated only as it is used.
 */
const BLOCK_CHANGES_MAX = 400_000;
const BLOCK_BYTES_MAX = 256 * 1024 * 1024;

/** Receives the contents of a directory in order. An exception ends the replay. */
export interface ChangeVisitor {
  /** The state from which the following changes start: at first, and again after each gap. */
  readonly onState: (state: ZnodeStateMachine) => void;
  /** The view is valid only during the call. */
  readonly onChange: (change: ChangeView, timeMs: number) => void;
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
  const backups = [];
  for (const file of files.backups) backups.push({ ...file, head: await readBackupHead(file.path) });
  const first = Math.max(
    0,
    backups.findLastIndex(({ head }) => since !== undefined && !isAfter(head, since)),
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
      while (history.read(position++, view)) visitor.onChange(view, state.timeMs);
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

function momentOf({ appliedZxid, timeMs }: ZnodeStateMachine): Moment {
  return { zxid: appliedZxid, timeMs };
}
