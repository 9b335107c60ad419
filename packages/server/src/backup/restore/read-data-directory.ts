/** Reads a copy of a data directory like a backup. Nothing in it is locked or written. */
import { readdir } from 'node:fs/promises';
import { compareZxid, formatZxid, sameZxid, ZXID_ZERO } from '@zkl/consensus';
import { isDataFolder, LogStoreError, readStoppedFolder, type StoppedFolder } from '@zkl/log-store';
import { ChangeHistory, ChangeView, DEFAULT_LIMITS, SnapshotDamagedError } from '@zkl/state-machine';
import { BackupError, unreadable, unusable } from '../backup-error.ts';
import type { BackupHead } from '../headers.ts';
import type { LoadedBackup } from '../load-backup.ts';
import { BLOCK_BYTES_MAX, BLOCK_CHANGES_MAX, type ChangeVisitor, type replayChanges } from '../replay-changes.ts';
import { momentOf, type Until } from '../restore-point.ts';
import { ServerError } from '../../base/errors/server-error.ts';
import {
  replayLimitsOf,
  searchDataDirectory,
  sourceOf,
  loadState,
  usableSnapshots,
  warningsAbout,
} from './data-directory-source.ts';

type Loaded = Pick<LoadedBackup, 'state' | 'warnings' | 'latestZxid'> & { readonly head: Pick<BackupHead, 'history'> };

export async function isDataDirectory(path: string): Promise<boolean> {
  return isDataFolder(await readdir(path).catch(() => []));
}

/** Like `loadBackup`. It reaches as far back as the snapshots and the log. @throws BackupError */
export function loadDataDirectory(path: string, until: Until | undefined): Promise<Loaded> {
  return withFolder(path, async (directory) => {
    const source = await sourceOf(path, directory, DEFAULT_LIMITS, until);
    const { state, history, isUntilIdle, committedZxid } = source;
    const unsure = `${path} does not show that the writes after ${formatZxid(committedZxid)} were committed. After a change of the leader, the cluster may have discarded them.`;
    const warnings = [...source.warnings, ...(sameZxid(committedZxid, state.appliedZxid) ? [] : [unsure])];
    return { state, warnings, head: { history }, latestZxid: isUntilIdle ? state.appliedZxid : ZXID_ZERO };
  });
}

/** Like `replayChanges`. @throws BackupError */
export function replayDataDirectory(
  path: string,
  since: Until | undefined,
  visitor: ChangeVisitor,
): ReturnType<typeof replayChanges> {
  return withFolder(path, async (directory) => {
    const limits = replayLimitsOf(directory, DEFAULT_LIMITS);
    const start =
      since && ('zxid' in since ? since : (await searchDataDirectory(directory, limits, since.timeMs)).earliest);
    const after = start?.zxid ?? ZXID_ZERO;
    const snapshots = usableSnapshots(directory);
    const oldest = sameZxid(directory.firstZxid, ZXID_ZERO) ? undefined : snapshots.at(-1);
    const history = new ChangeHistory({ changesMax: BLOCK_CHANGES_MAX, bytesMax: BLOCK_BYTES_MAX });
    const state = await loadState(
      snapshots.find(({ zxid }) => compareZxid(zxid, after) <= 0) ?? oldest,
      limits,
      history,
    );
    const from = momentOf(state);
    const view = new ChangeView();
    visitor.onState(state);
    for await (const block of directory.blocksAfter(from.zxid)) {
      const before = momentOf(state);
      state.apply(block, false);
      let position = history.positionAfter(before.zxid);
      if (position === undefined) {
        visitor.onGap(before, momentOf(state));
        visitor.onState(state);
        continue;
      }
      while (history.read(position++, view)) {
        const onEarlier = compareZxid(view.zxid, after) <= 0 ? visitor.onEarlierChange : undefined;
        (onEarlier ?? visitor.onChange)(view, state.lastWriteMs);
      }
    }
    return { from, to: momentOf(state), warnings: warningsAbout(path, directory) };
  });
}

async function withFolder<T>(path: string, read: (directory: StoppedFolder) => Promise<T>): Promise<T> {
  try {
    return await read(await readStoppedFolder(path));
  } catch (error) {
    if (error instanceof SnapshotDamagedError) throw new BackupError('BACKUP_DAMAGED', `${path}: ${error.message}`);
    if (Error.isError(error) && 'syscall' in error) return unreadable(path)(error as NodeJS.ErrnoException);
    if (!(error instanceof ServerError || error instanceof LogStoreError)) throw error;
    const message = error.message.replaceAll('--until', '--at');
    throw error.code === 'DAMAGE' ? new BackupError('BACKUP_DAMAGED', message) : unusable(message);
  }
}
