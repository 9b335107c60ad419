import { endOf, minZxid, sameZxid, type Block } from '@zkl/consensus';
import { BackupError, unusable } from './backup-error.ts';
import { decodeBackup, lastWriteIn, readBackupHead } from './backup-file.ts';
import { logsAfter, type FollowFile, type FollowFiles } from './continuous-backup-file-names.ts';
import { withFrames } from './frames.ts';
import { decodeLog } from './log-file.ts';
import { TimeSearch } from './time-search.ts';
import { formatMoment } from './restore-point.ts';

/**
 * Searches a directory of `zkl backup follow` for a time. It reads all logs, without applying them,
 * because the times of the full backups may be wrong too. Damage counts as a gap.
 */
export async function searchFollowFiles(directory: string, files: FollowFiles, timeMs: number): Promise<TimeSearch> {
  const search = new TimeSearch(timeMs);
  let isIntact = false;
  for (const backup of files.backups) {
    search.chain = backup.chain;
    if (isIntact && search.hasReached(backup.zxid)) continue;
    try {
      await addFrom(backup, directory, files, search);
      isIntact = true;
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      search.addGap(error);
      isIntact = false;
    }
  }
  return search;
}

/** Adds a full backup, and the writes up to the end of its chain. */
async function addFrom(backup: FollowFile, directory: string, files: FollowFiles, search: TimeSearch): Promise<void> {
  const head = await readBackupHead(backup.path);
  if (!search.hasReached(backup.zxid)) {
    // In a backup below feature level 6, the header's time stays ahead once a clock has been.
    const moment = head.timeMs <= head.savedAtMs ? head : lastWriteIn(await withFrames(backup.path, decodeBackup));
    const { last } = search;
    if (last !== undefined && !sameZxid(last.zxid, moment.zxid)) {
      const range = `between ${formatMoment(last)} and ${formatMoment(moment)}`;
      search.addGap(unusable(`${directory} has no log ${range}: restore to one of these two zxids`));
    }
    search.add(moment);
  }
  const onBlock = (block: Block): boolean => {
    if (!search.hasReached(endOf(block))) search.addBlock(block);
    return true;
  };
  const logs = logsAfter(backup, files);
  let after = minZxid(backup.zxid, logs[0]?.zxid ?? backup.zxid);
  for (const { path } of logs) {
    after = await withFrames(path, (frames) => decodeLog(frames, { history: head.history, after }, { onBlock }));
  }
}
