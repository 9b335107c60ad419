/**
 * Locates the source of a restore. After a cluster has lost its quorum for good, one server's data
 * directory is rebuilt from a backup, from a `zkl backup follow` directory, or from a surviving
 * server's data. The rest of this directory makes that safe: the old servers must be stopped, and
 * the restored cluster gets a new cluster UUID and a higher epoch, so that fencing tokens never
 * repeat. `restore-server.ts` runs the steps.
 */

import { readdir, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { isDataFolder, lockFolder, LogStoreError, refuseUnfinishedRestore } from '@zkl/log-store';
import { STANDARD_INPUT } from '../frames.ts';
import { isFollowFolder, type Until } from '../index.ts';
import { ServerError } from '../../base/errors/server-error.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { newestBackupIn, readBackupSource } from './backup-source.ts';
import { readDataDirectorySource } from './data-directory-source.ts';
import type { Source } from './source-state.ts';

/** A restore source that has been located but not read yet. */
export interface FoundSource {
  read(): Promise<Source>;
  release?: (() => Promise<void>) | undefined;
}

/**
 * Determines which kind of source `from` is. If it is another server's data directory, locks it so
 * that this server cannot start during the restore.
 */
export async function findSource(from: string, options: ServerOptions, until?: Until): Promise<FoundSource> {
  if (from === STANDARD_INPUT) return { read: () => readBackupSource('backup', from, until) };
  const path = resolve(from);
  const found = await stat(path, { bigint: true });
  if (!found.isDirectory()) return { read: () => readBackupSource('backup', path, until) };
  const names = await readdir(path);
  if (isDataFolder(names)) {
    const read = (): Promise<Source> => readDataDirectorySource(path, options.limits, until);
    const target = await stat(options.dataFolder, { bigint: true }).catch(() => undefined);
    if (target?.dev === found.dev && target.ino === found.ino) return { read };
    refuseUnfinishedRestore(path, names);
    // A snapshot of a network volume has the lock file of a server that was running.
    const lock = await lockFolder(path, 'skipLock').catch((error: unknown) => {
      // A directory on a read-only mount cannot be locked. Continue without the lock.
      if (error instanceof LogStoreError) throw error;
    });
    return { read, release: async () => lock?.release() };
  }
  if (await isFollowFolder(path)) return { read: () => readBackupSource('followFolder', path, until) };
  const { file, warnings } = await newestBackupIn(path, options.clusterId);
  if (until === undefined) return { read: async () => ({ ...(await readBackupSource('backup', file)), warnings }) };
  throw new ServerError(
    'CONFIGURATION',
    `${path} is not a directory of "zkl backup follow": with --until, name one file`,
  );
}
