import { dirname } from 'node:path';
import { compareZxid } from '@zkl/consensus';
import { backupsIn } from '../backup-file.ts';
import { BackupError, loadBackup, readBackupHead, type BackupHead, type Until } from '../index.ts';
import { ServerError } from '../../base/errors/server-error.ts';
import { hexOf } from '../../replica/generate-ids.ts';
import { oldMembersOf, type Source } from './source-state.ts';

/** What follows the cluster id and UUID in a name that `zkl backup save` has chosen. */
const TIME_AND_ZXID = /\d{8}T\d{6}Z-[0-9a-f]{16}\.zklb$/;

/** Reads and verifies a backup file, or a directory of `zkl backup follow`. */
export async function readBackupSource(kind: 'backup' | 'followFolder', path: string, until?: Until): Promise<Source> {
  const { head, state, latestZxid, latestList, warnings } = await loadBackup(path, until);
  const { historyId } = state.rules;
  const beside = kind === 'backup' ? await latestEpochIn(dirname(path), head.clusterId) : 0;
  return {
    kind,
    path,
    state,
    clusterId: head.clusterId,
    history: historyId === undefined ? head.history : hexOf(historyId),
    committedZxid: state.appliedZxid,
    isUntilIdle: until !== undefined && compareZxid(state.appliedZxid, latestZxid) === 0,
    epochMax: Math.max(latestZxid.epoch, beside),
    savedAtMs: head.savedAtMs,
    ...oldMembersOf([{ members: head.members, highestId: 0 }, ...(latestList === undefined ? [] : [latestList.list])]),
    maxSessionTimeoutMs: head.maxSessionTimeoutMs,
    warnings,
  };
}

/**
 * Returns the most recently saved backup of this cluster. Throws if that backup does not continue
 * the older ones: a cluster that lost its data and restarted empty keeps saving backups, and those
 * are unlikely to be the ones to restore. Also throws if a file that may be newer is unreadable.
 */
export async function newestBackupIn(
  directory: string,
  clusterId: string,
): Promise<{ readonly file: string; readonly warnings: readonly string[] }> {
  const all: { readonly file: string; readonly head: BackupHead }[] = [];
  const unread = new Map<string, BackupError>();
  for (const file of await backupsIn(directory)) {
    try {
      all.push({ file, head: await readBackupHead(file) });
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      unread.set(file, error);
    }
  }
  const own = all.filter(({ head }) => head.clusterId === clusterId);
  const [newest, ...older] = (own.length > 0 ? own : all)
    .filter(({ head }) => !own.some((other) => isMisdated(head, other.head)))
    .sort((a, b) => b.head.savedAtMs - a.head.savedAtMs);
  const warnings = [...unread].map(([file, { code, message }]) => {
    if (newest !== undefined && isNamedAsOlder(file, newest.file)) return `An older backup was skipped: ${message}.`;
    throw new BackupError(code, `${message}. It may be the newest backup: name the file to restore`);
  });
  if (newest === undefined) {
    throw new ServerError('CONFIGURATION', `${directory} contains neither backups (*.zklb) nor the data of a server`);
  }
  const { history, parentHistory, zxid } = newest.head;
  const rival = older.find(
    ({ head }) =>
      compareZxid(head.zxid, zxid) > 0 ||
      (head.history !== undefined && head.history !== history && parentHistory === undefined),
  );
  if (rival === undefined) return { file: newest.file, warnings };
  throw new ServerError(
    'CONFIGURATION',
    `the newest backup, ${newest.file} (${newest.head.znodes} znodes), does not continue ` +
      `${rival.file} (${rival.head.znodes} znodes): name the file to restore`,
  );
}

/** Whether a backup was saved by a clock that was ahead, and `other` continues it. */
function isMisdated(head: BackupHead, other: BackupHead): boolean {
  return head.savedAtMs > Date.now() && other.history === head.history && compareZxid(other.zxid, head.zxid) > 0;
}

/** Whether the names show that `file` has the same cluster UUID as `other`, and an earlier time. */
function isNamedAsOlder(file: string, other: string): boolean {
  return file < other && file.replace(TIME_AND_ZXID, '') === other.replace(TIME_AND_ZXID, '');
}

/**
 * Returns the highest epoch among this cluster's backups in the directory. Newer backups reveal
 * restores that happened since, and therefore fencing tokens that were already issued.
 */
async function latestEpochIn(directory: string, clusterId: string): Promise<number> {
  let epoch = 0;
  for (const file of await backupsIn(directory).catch(() => [])) {
    const head = await readBackupHead(file).catch(() => undefined);
    if (head?.clusterId === clusterId) epoch = Math.max(epoch, head.zxid.epoch);
  }
  return epoch;
}
