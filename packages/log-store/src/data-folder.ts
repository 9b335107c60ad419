import { mkdir, readdir, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { FileLogStore } from './file-log-store.js';
import { LogStoreError, NO_ROOM, systemCodeOf } from './base/errors.js';
import { checkFiles, checkFolder, explainDenial } from './directory/folder-access.js';
import { lockFolder } from './directory/folder-lock.js';
import {
  FLAG_NAME,
  HARD_STATE_FILE,
  LOCK_FILE,
  META_FILE,
  RESTORE_FILE,
  RESTORE_FOLDER,
  sequenceOf,
  snapshotZxidOf,
  TEMPORARY_SUFFIX,
} from './base/format.js';
import { createHardState, HARD_STATE_ZERO } from './directory/hard-state-file.js';
import { LOST_DIRECTORY_ADVICE, readIdentity, writeIdentity, type FolderIdentity } from './directory/identity.js';
import { nodeDisk } from './disk/node-disk.js';
import type { FileLogStoreOptions } from './options.js';
import { endSteps } from './directory/swap-data.js';

/** The cluster and server that a data directory must belong to, and the options of its store. */
export interface DataFolderOptions extends FolderIdentity, Omit<FileLogStoreOptions, 'folder' | 'disk' | 'release'> {
  /**
   * Receives a warning if the lock cannot keep a server in another container out of the directory.
   */
  readonly onUnguarded?: ((notice: string) => void) | undefined;
}

/**
 * Opens a server's data directory, creates it if it is missing, and locks it until the store is
 * closed. The caller must still call `open` on the returned store.
 *
 * These errors are thrown before anything in the directory is changed: FOLDER_IN_USE,
 * FOLDER_OF_OTHER_SERVER, FOLDER_OF_OTHER_CLUSTER, FOLDER_NOT_A_FOLDER, FOLDER_NOT_WRITABLE,
 * FOLDER_FOREIGN, FOLDER_FORMAT_UNKNOWN, FOLDER_DAMAGED.
 */
export async function openDataFolder(path: string, options: DataFolderOptions): Promise<FileLogStore> {
  const folder = resolve(path);
  try {
    await reach(folder);
    return await take(folder, options);
  } catch (error) {
    if (NO_ROOM.has(systemCodeOf(error) ?? '')) throw noRoom(folder, error);
    throw (await explainDenial(folder, error)) ?? error;
  }
}

/**
 * Returns the id of the server that a data directory belongs to, or undefined if it is new. Creates
 * the directory, and throws the errors of `openDataFolder` for one that cannot be used.
 */
export async function readServerId(path: string): Promise<FolderIdentity['serverId'] | undefined> {
  const folder = resolve(path);
  try {
    await reach(folder);
    const found = await readIdentity(nodeDisk(), folder);
    if (found !== undefined) return found.serverId;
    const names = await readdir(folder);
    refuseUnfinishedRestore(folder, names);
    refuseForeign(folder, names);
    return undefined;
  } catch (error) {
    throw (await explainDenial(folder, error)) ?? error;
  }
}

async function take(folder: string, options: DataFolderOptions): Promise<FileLogStore> {
  const lock = await lockFolder(folder);
  try {
    if (lock.weakness !== undefined) options.onUnguarded?.(unguarded(folder, lock.weakness));
    await checkFiles(folder);
    await identify(folder, options);
    return new FileLogStore({ ...options, folder, release: () => lock.release() });
  } catch (error) {
    await lock.release();
    throw error;
  }
}

function noRoom(folder: string, cause: unknown): LogStoreError {
  const message = `The disk is too full to set up the data directory ${folder}: free some space, then start the server again.`;
  return new LogStoreError('DISK_FULL', message, { cause });
}

function unguarded(folder: string, why: string): string {
  return `Cannot create the lock socket in the data directory ${folder} (${why}), so a server in another container would not detect that the directory is in use: never mount it into two containers.`;
}

/** Makes the folder if it is missing, and checks that it can be written. */
export async function reach(folder: string): Promise<void> {
  try {
    await makeFolders(folder);
    if (!(await stat(folder)).isDirectory()) throw notAFolder(folder);
    await checkFolder(folder);
  } catch (error) {
    const code = systemCodeOf(error);
    if (code === 'EEXIST' || code === 'ENOTDIR') throw notAFolder(folder);
    if (code === 'ELOOP' || code === 'ENAMETOOLONG' || code === 'ENOENT') {
      throw new LogStoreError(
        'FOLDER_NOT_WRITABLE',
        `The data directory ${folder} cannot be written (${code}): check the path and its symbolic links, or choose another directory.`,
        { cause: error },
      );
    }
    throw error;
  }
}

/** Not `recursive`, which never returns on a file system that says ENOENT to everything (/proc). */
async function makeFolders(folder: string): Promise<void> {
  const above = dirname(folder);
  if (await exists(folder)) return;
  if (above !== folder) await makeFolders(above);
  try {
    await mkdir(folder);
  } catch (error) {
    if (systemCodeOf(error) !== 'EEXIST') throw error;
  }
}

async function exists(path: string): Promise<boolean> {
  try {
    await stat(path);
    return true;
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return false;
    throw error;
  }
}

function notAFolder(folder: string): LogStoreError {
  return new LogStoreError('FOLDER_NOT_A_FOLDER', `${folder} is not a directory: choose another path for the data.`);
}

/** Checks whose folder it is; an empty one becomes this server's. */
async function identify(folder: string, { clusterId, serverId }: FolderIdentity): Promise<void> {
  const disk = nodeDisk();
  const found = await readIdentity(disk, folder);
  if (found === undefined) {
    const names = await readdir(folder);
    refuseUnfinishedRestore(folder, names);
    refuseForeign(folder, names);
    // The identity comes last: where it stands, a missing hard state is damage.
    if (!names.includes(HARD_STATE_FILE)) await createHardState(disk, folder, HARD_STATE_ZERO);
    return writeIdentity(disk, folder, { clusterId, serverId });
  }
  checkIdentity(folder, found, { clusterId, serverId });
  // A restore was killed at its last step. If `meta` were lost later, the next one would undo it.
  if (await exists(`${folder}/${RESTORE_FILE}`)) await endSteps(disk, folder);
}

/** @throws LogStoreError FOLDER_FOREIGN if the file names show that a restore was interrupted. */
export function refuseUnfinishedRestore(folder: string, names: readonly string[]): void {
  if (names.includes(META_FILE) || !(names.includes(RESTORE_FILE) || names.includes(RESTORE_FOLDER))) return;
  throw new LogStoreError('FOLDER_FOREIGN', `A restore into ${folder} was interrupted: run that restore again.`);
}

/** @throws LogStoreError FOLDER_OF_OTHER_CLUSTER, FOLDER_OF_OTHER_SERVER. */
export function checkIdentity(folder: string, found: FolderIdentity, { clusterId, serverId }: FolderIdentity): void {
  if (found.clusterId !== clusterId) {
    throw new LogStoreError(
      'FOLDER_OF_OTHER_CLUSTER',
      `The data directory ${folder} belongs to cluster "${found.clusterId}", but this server is configured for "${clusterId}": correct the cluster id or the directory.`,
    );
  }
  if (found.serverId !== serverId) {
    throw new LogStoreError(
      'FOLDER_OF_OTHER_SERVER',
      `The data directory ${folder} belongs to server ${found.serverId}, but this is server ${serverId}: correct the server id or the directory.`,
    );
  }
}

/**
 * A folder without an identity is taken only when nothing of anybody's is in it: what zkl left
 * there before its identity was durable is its own.
 */
export function refuseForeign(folder: string, names: readonly string[]): void {
  if (names.some((name) => sequenceOf(name) !== undefined || snapshotZxidOf(name) !== undefined)) {
    throw new LogStoreError(
      'FOLDER_DAMAGED',
      `${folder} holds a zkl server's data, but its file ${META_FILE} is missing. ${LOST_DIRECTORY_ADVICE}`,
    );
  }
  const ours = [LOCK_FILE, HARD_STATE_FILE, 'lost+found'];
  const isOurs = (name: string): boolean =>
    ours.includes(name) || FLAG_NAME.test(name) || name.endsWith(TEMPORARY_SUFFIX);
  const foreign = names.find((name) => !isOurs(name));
  if (foreign === undefined) return;
  throw new LogStoreError(
    'FOLDER_FOREIGN',
    `The directory ${folder} contains files that do not belong to a zkl server (${foreign}): choose an empty directory.`,
  );
}
