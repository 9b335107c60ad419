import { endOf, formatZxid, type Block, type MemberList } from '@zkl/consensus';
import { readBackupHead } from '../backup/backup-file.ts';
import { listFollowFiles } from '../backup/continuous-backup-file-names.ts';
import { withFrames } from '../backup/frames.ts';
import { beginLog } from '../backup/headers.ts';
import { decodeLog } from '../backup/log-file.ts';
import { newerLevelIn } from '../backup/level-too-new.ts';
import { restoreError } from '../backup/restore/restore-checks.ts';
import { describeMemberList, recordPrinter } from './inspect-records.ts';

/**
 * Implements `zkl-server inspect` for a directory written by `zkl backup follow`: prints the writes
 * (with `--records`), then the files and the member lists in them.
 */
export async function inspectFollowFolder(directory: string, { json = false, records = false }): Promise<void> {
  const printer = recordPrinter(json);
  const lists = new Map<string, MemberList>();
  const onBlock = (block: Block): boolean => {
    if (block.members !== undefined) lists.set(formatZxid(endOf(block)), block.members);
    if (records) printer.onBlock?.(block);
    const newer = newerLevelIn(block, `the log after ${formatZxid(endOf(block))}`);
    if (newer !== undefined) console.error(`zkl-server: ${newer.message}`);
    return true;
  };
  try {
    const { backups, logs } = await listFollowFiles(directory);
    const files = backups.map(({ path, zxid }) => ({ kind: 'backup', path, lastZxid: formatZxid(zxid) }));
    for (const { path } of backups) {
      const { memberList } = await readBackupHead(path);
      if (memberList !== undefined) lists.set(formatZxid(memberList.zxid), memberList.list);
    }
    for (const { path } of logs) {
      const head = await withFrames(path, beginLog);
      const last = await withFrames(path, (frames) => decodeLog(frames, head, { onBlock }));
      files.push({ kind: 'log', path, lastZxid: formatZxid(last) });
    }
    const memberLists = [...lists.keys()]
      .sort((a, b) => Number(BigInt(a) - BigInt(b)))
      .map((zxid) => ({ zxid, list: lists.get(zxid)! }));
    if (json) return console.log(JSON.stringify({ folder: directory, files, memberLists }));
    for (const { kind, path, lastZxid } of files) console.log(`${kind} up to ${lastZxid}: ${path}`);
    for (const { zxid, list } of memberLists) console.log(`members from ${zxid}: ${describeMemberList(list)}`);
  } catch (error) {
    throw restoreError(error, 'The rest of the directory was not read');
  }
}
