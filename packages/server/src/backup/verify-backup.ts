import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { compareZxid } from '@zkl/consensus';
import { unreadable, unusable } from './backup-error.js';
import { decodeBackup, type RestoredFile } from './backup-file.js';
import { isFollowFolder } from './follow-files.js';
import { withFrames } from './frames.js';
import type { BackupHead } from './heads.js';
import { listWhole, replayLogs, type Moment } from './load-backup.js';

/** What can be restored: each state from that of `head` to this moment. */
export interface VerifiedRange extends Moment {
  /** The backup file that the range begins with. */
  readonly path: string;
  readonly head: BackupHead;
  /** Of the last state. */
  readonly digest: string;
  readonly znodes: number;
}

/**
 * Restores a backup file, each one in a folder, or all of a follow folder into memory, and compares
 * the digests with those that the server had.
 *
 * @returns One range for each file, or for each stretch without a gap; the oldest first.
 * @throws BackupError at the first thing that is wrong.
 */
export async function verifyBackup(path: string): Promise<VerifiedRange[]> {
  if (await isFollowFolder(path)) return verifyFollowFolder(path);
  const ranges: VerifiedRange[] = [];
  for (const file of await filesAt(path)) ranges.push(rangeOf(file, await withFrames(file, decodeBackup)));
  return ranges.sort((a, b) => a.head.savedAtMs - b.head.savedAtMs);
}

async function filesAt(path: string): Promise<string[]> {
  if (!(await stat(path).catch(unreadable(path))).isDirectory()) return [path];
  const names = (await readdir(path).catch(unreadable(path))).filter((name) => name.endsWith('.zklb'));
  if (names.length === 0) throw unusable(`${path} holds no backup: no name in it ends with .zklb`);
  return names.map((name) => join(path, name));
}

async function verifyFollowFolder(folder: string): Promise<VerifiedRange[]> {
  const { backups, logs } = await listWhole(folder);
  const ranges: VerifiedRange[] = [];
  for (const [at, { path, chain, zxid }] of backups.entries()) {
    const restored = await withFrames(path, decodeBackup);
    const beginsChain = backups[at - 1]?.chain !== chain;
    const ofChain = logs.filter((log) => log.chain === chain);
    if (beginsChain) await replayLogs(restored, ofChain);
    // A backup may be ahead of the log.
    if (beginsChain || compareZxid(zxid, ranges.at(-1)!.zxid) > 0) ranges.push(rangeOf(path, restored));
  }
  return ranges;
}

function rangeOf(path: string, { head, state }: RestoredFile): VerifiedRange {
  return { path, head, zxid: state.appliedZxid, timeMs: state.timeMs, digest: state.digest, znodes: state.znodeCount };
}
