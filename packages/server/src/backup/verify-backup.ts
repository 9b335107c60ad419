import { stat } from 'node:fs/promises';
import { compareZxid } from '@zkl/consensus';
import { unreadable, unusable } from './backup-error.ts';
import { backupsIn, decodeBackup, type RestoredFile } from './backup-file.ts';
import { isFollowFolder, logsAfter } from './continuous-backup-file-names.ts';
import { STANDARD_INPUT, withFrames } from './frames.ts';
import type { BackupHead } from './headers.ts';
import { listWhole, replayFrom, requireConfirmed } from './load-backup.ts';
import { momentOf, type Moment } from './restore-point.ts';

/** A range of restorable states: from the state in `head` up to `zxid`. */
export interface VerifiedRange extends Moment {
  /** The backup file at the start of the range. */
  readonly path: string;
  readonly head: BackupHead;
  /** The digest of the last state in the range. */
  readonly digest: string;
  readonly znodes: number;
}

/**
 * Restores a backup file, every backup in a directory, or a whole `zkl backup follow` directory
 * into memory, and compares the state digests with those that the server recorded.
 *
 * @returns One range for each file, or for each sequence of logs without a gap, oldest first.
 * @throws BackupError at the first error.
 */
export async function verifyBackup(path: string): Promise<VerifiedRange[]> {
  if (await isFollowFolder(path)) return verifyFollowFolder(path);
  const ranges: VerifiedRange[] = [];
  for (const file of await filesAt(path)) ranges.push(rangeOf(file, await withFrames(file, decodeBackup)));
  return ranges.sort((a, b) => a.head.savedAtMs - b.head.savedAtMs);
}

async function filesAt(path: string): Promise<string[]> {
  if (path === STANDARD_INPUT || !(await stat(path).catch(unreadable(path))).isDirectory()) return [path];
  const files = await backupsIn(path).catch(unreadable(path));
  if (files.length === 0) throw unusable(`${path} contains no backup: no file name ends with .zklb`);
  return files;
}

async function verifyFollowFolder(directory: string): Promise<VerifiedRange[]> {
  const files = await listWhole(directory);
  const { backups, logs } = files;
  const ranges: VerifiedRange[] = [];
  let verifiedChain: number | undefined;
  for (const [at, backup] of backups.entries()) {
    const { path, chain, zxid } = backup;
    const isCovered = chain === verifiedChain;
    const beginsChain = backups[at - 1]?.chain !== chain;
    const toReplay = beginsChain ? logs.filter((log) => log.chain === chain) : logsAfter(backup, files);
    const replay = await replayFrom(backup, isCovered ? [] : toReplay);
    // A later backup in the same chain is a range of its own if it is newer than the end of the
    // log.
    if (isCovered && compareZxid(zxid, ranges.at(-1)!.zxid) <= 0) continue;
    // This backup may come from a diverged server. The range then starts at the next one.
    if (replay.digests.mismatch !== undefined && backups[at + 1]?.chain === chain) continue;
    requireConfirmed(replay);
    ranges.push(rangeOf(path, replay));
    verifiedChain = chain;
  }
  return ranges;
}

function rangeOf(path: string, { head, state }: RestoredFile): VerifiedRange {
  return { path, head, ...momentOf(state), digest: state.digest, znodes: state.znodeCount };
}
