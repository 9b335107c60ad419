import { readdir, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { isDataFolder, lockFolder, LogStoreError, refuseUnfinishedRestore } from '@zkl/log-store';
import { isFollowFolder, type Until } from '../index.js';
import { ServerError } from '../../base/server-error.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import { newestBackupIn, readBackupSource } from './backup-source.js';
import { readFolderSource } from './folder-source.js';
import type { Source } from './source.js';

/** A source that is there, and not read yet. */
export interface FoundSource {
  read(): Promise<Source>;
  release?: (() => Promise<void>) | undefined;
}

/** Finds out what is at a path. Another data folder is locked, so that its server stays stopped. */
export async function findSource(from: string, options: ServerOptions, until?: Until): Promise<FoundSource> {
  const path = resolve(from);
  const found = await stat(path, { bigint: true });
  if (!found.isDirectory()) return { read: () => readBackupSource('backup', path, until) };
  const names = await readdir(path);
  if (isDataFolder(names)) {
    const read = (): Promise<Source> => readFolderSource(path, options.limits, until);
    const target = await stat(options.dataFolder, { bigint: true }).catch(() => undefined);
    if (target?.dev === found.dev && target.ino === found.ino) return { read };
    refuseUnfinishedRestore(path, names);
    const lock = await lockFolder(path).catch((error: unknown) => {
      // A folder that is mounted read-only takes no lock.
      if (error instanceof LogStoreError) throw error;
    });
    return { read, release: async () => lock?.release() };
  }
  if (await isFollowFolder(path)) return { read: () => readBackupSource('followFolder', path, until) };
  const file = await newestBackupIn(path, options.clusterId);
  if (until === undefined) return { read: () => readBackupSource('backup', file) };
  throw new ServerError('CONFIGURATION', `${path} is no folder of "zkl backup follow": with --until, name one file`);
}
