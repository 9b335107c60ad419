import { formatZxid, type Block } from '@zkl/consensus';
import { listFollowFiles } from '../backup/follow-files.js';
import { withFrames } from '../backup/frames.js';
import { beginLog } from '../backup/heads.js';
import { decodeLog } from '../backup/log-file.js';
import { restoreError } from '../backup/restore/restore-checks.js';
import { recordPrinter } from './inspect-records.js';

/**
 * Implements `zkl-server inspect` for a directory written by `zkl backup follow`: prints the writes
 * (with `--records`), then the files.
 */
export async function inspectFollowFolder(folder: string, { json = false, records = false }): Promise<void> {
  const printer = recordPrinter(json);
  const onBlock = (block: Block): boolean => {
    if (records) printer.onBlock?.(block);
    return true;
  };
  try {
    const { backups, logs } = await listFollowFiles(folder);
    const files = backups.map(({ path, zxid }) => ({ kind: 'backup', path, lastZxid: formatZxid(zxid) }));
    for (const { path } of logs) {
      const head = await withFrames(path, beginLog);
      const last = await withFrames(path, (frames) => decodeLog(frames, head, { onBlock }));
      files.push({ kind: 'log', path, lastZxid: formatZxid(last) });
    }
    if (json) console.log(JSON.stringify({ folder, files }));
    else for (const { kind, path, lastZxid } of files) console.log(`${kind} up to ${lastZxid}: ${path}`);
  } catch (error) {
    throw restoreError(error, 'The rest of the directory was not read');
  }
}
