import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { compareZxid } from '@zkl/consensus';
import { loadBackup, readBackupHead, type BackupHead, type Until } from '../index.js';
import { ServerError } from '../../base/server-error.js';
import { hexOf } from '../../replica/identity/ids.js';
import { parseAddress } from '../../options/members.js';
import type { Source } from './source.js';

/** Reads and verifies a backup file, or a directory of `zkl backup follow`. */
export async function readBackupSource(kind: 'backup' | 'followFolder', path: string, until?: Until): Promise<Source> {
  const { head, state, latestZxid } = await loadBackup(path, until);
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
    memberIds: head.members.map(({ id }) => id),
    members: new Map(head.members.map(({ id, address }) => [id, parseAddress(address)])),
    maxSessionTimeoutMs: head.maxSessionTimeoutMs,
    warnings: [],
  };
}

/**
 * Returns the most recently saved backup of this cluster. Throws if that backup does not continue
 * the older ones: a cluster that lost its data and restarted empty keeps saving backups, and those
 * are unlikely to be the ones to restore.
 */
export async function newestBackupIn(folder: string, clusterId: string): Promise<string> {
  const all: { readonly file: string; readonly head: BackupHead }[] = [];
  for (const file of await backupsIn(folder)) all.push({ file, head: await readBackupHead(file) });
  const own = all.filter(({ head }) => head.clusterId === clusterId);
  const [newest, ...older] = (own.length > 0 ? own : all).sort((a, b) => b.head.savedAtMs - a.head.savedAtMs);
  if (newest === undefined) {
    throw new ServerError('CONFIGURATION', `${folder} contains neither backups (*.zklb) nor the data of a server`);
  }
  const { history, parentHistory, zxid } = newest.head;
  const rival = older.find(
    ({ head }) =>
      compareZxid(head.zxid, zxid) > 0 ||
      (head.history !== undefined && head.history !== history && parentHistory === undefined),
  );
  if (rival === undefined) return newest.file;
  throw new ServerError(
    'CONFIGURATION',
    `the newest backup, ${newest.file} (${newest.head.znodes} znodes), does not continue ` +
      `${rival.file} (${rival.head.znodes} znodes): name the file to restore`,
  );
}

/**
 * Returns the highest epoch among this cluster's backups in the directory. Newer backups reveal
 * restores that happened since, and therefore fencing tokens that were already issued.
 */
async function latestEpochIn(folder: string, clusterId: string): Promise<number> {
  let epoch = 0;
  for (const file of await backupsIn(folder).catch(() => [])) {
    const head = await readBackupHead(file).catch(() => undefined);
    if (head?.clusterId === clusterId) epoch = Math.max(epoch, head.zxid.epoch);
  }
  return epoch;
}

async function backupsIn(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { withFileTypes: true });
  const files = entries.filter((entry) => entry.name.endsWith('.zklb') && (entry.isFile() || entry.isSymbolicLink()));
  return files.map(({ name }) => join(folder, name));
}
