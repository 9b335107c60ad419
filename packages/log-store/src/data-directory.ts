import { mkdir, readdir, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { FileLogStore } from './file-log-store.ts';
import { LogStoreError, DISK_FULL_CODES, systemCodeOf, unlessMissing } from './base/errors.ts';
import { checkFiles, checkDirectory, explainDenial } from './directory/permissions.ts';
import { lockFolder } from './directory/directory-lock.ts';
import {
  LOCK_SOCKET_NAME,
  HARD_STATE_FILE,
  LOCK_FILE,
  META_FILE,
  RESTORE_FILE,
  RESTORE_DIRECTORY,
  isSegmentOrSnapshot,
  TEMPORARY_SUFFIX,
} from './base/format.ts';
import { GIT_IGNORE_FILE, writeGitIgnore } from './directory/git-ignore.ts';
import { createHardState, HARD_STATE_ZERO } from './directory/hard-state-file.ts';
import {
  LOST_DIRECTORY_ADVICE,
  readIdentity,
  refuseInvalidIdentity,
  writeIdentity,
  type FolderIdentity,
} from './directory/identity.ts';
import { nodeDisk } from './disk/node-disk.ts';
import { nudgeThreadPool } from './disk/nudge-thread-pool.ts';
import type { FileLogStoreOptions } from './options.ts';
import { endSteps } from './directory/swap-in-restored-data.ts';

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
 * FOLDER_FOREIGN, FOLDER_FORMAT_UNKNOWN, FOLDER_DAMAGED, ARGUMENT_INVALID.
 */
export async function openDataFolder(path: string, options: DataFolderOptions): Promise<FileLogStore> {
  refuseInvalidIdentity(options);
  using _ = nudgeThreadPool();
  const directory = resolve(path);
  try {
    await prepareDirectory(directory);
    return await lockAndOpen(directory, options);
  } catch (error) {
    if (DISK_FULL_CODES.has(systemCodeOf(error) ?? '')) throw diskFull(directory, error);
    throw (await explainDenial(directory, error)) ?? error;
  }
}

/**
 * Returns the id of the server that a data directory belongs to, or undefined if it is new. Creates
 * the directory, and throws the errors of `openDataFolder` for one that cannot be used.
 */
export async function readServerId(path: string): Promise<FolderIdentity['serverId'] | undefined> {
  const directory = resolve(path);
  try {
    await prepareDirectory(directory);
    const found = await readIdentity(nodeDisk(), directory);
    if (found !== undefined) return found.serverId;
    const names = await readdir(directory);
    refuseUnfinishedRestore(directory, names);
    refuseForeign(directory, names);
    return undefined;
  } catch (error) {
    throw (await explainDenial(directory, error)) ?? error;
  }
}

async function lockAndOpen(directory: string, options: DataFolderOptions): Promise<FileLogStore> {
  const lock = await lockFolder(directory);
  try {
    if (lock.weakness !== undefined) options.onUnguarded?.(weakLockWarning(directory, lock.weakness));
    await checkFiles(directory);
    await identify(directory, options);
    return new FileLogStore({ ...options, folder: directory, release: () => lock.release() });
  } catch (error) {
    await lock.release();
    throw error;
  }
}

function diskFull(directory: string, cause: unknown): LogStoreError {
  const message = `The disk is too full to set up the data directory ${directory}: free some space, then start the server again.`;
  return new LogStoreError('DISK_FULL', message, { cause });
}

function weakLockWarning(directory: string, why: string): string {
  return `Cannot create the lock socket in the data directory ${directory} (${why}), so a server in another container would not detect that the directory is in use: never mount it into two containers.`;
}

/** Creates the directory if it is missing, and checks that it is writable. */
export async function prepareDirectory(directory: string): Promise<void> {
  try {
    if (await makeDirectories(directory, 0o700)) await writeGitIgnore(directory);
    if (!(await stat(directory)).isDirectory()) throw notADirectory(directory);
    await checkDirectory(directory);
  } catch (error) {
    const code = systemCodeOf(error);
    if (code === 'EEXIST' || code === 'ENOTDIR') throw notADirectory(directory);
    if (code === 'ELOOP' || code === 'ENAMETOOLONG' || code === 'ENOENT') {
      throw new LogStoreError(
        'FOLDER_NOT_WRITABLE',
        `The data directory ${directory} cannot be written (${code}): check the path and its symbolic links, or choose another directory.`,
        { cause: error },
      );
    }
    throw error;
  }
}

/**
 * Creates a directory and its parents. `mkdir` with `recursive` would never return on a file system
 * that responds with ENOENT to everything, such as /proc.
 *
 * @param mode - Applies only to the directory itself, because other users may share its parents.
 * @returns Whether this call has created the directory.
 */
async function makeDirectories(directory: string, mode?: number): Promise<boolean> {
  const above = dirname(directory);
  if (await exists(directory)) return false;
  if (above !== directory) await makeDirectories(above);
  // For a path below a file, Windows reports ENOENT where other systems report ENOTDIR.
  if (!(await stat(above)).isDirectory()) throw notADirectory(above);
  try {
    await mkdir(directory, mode);
    return true;
  } catch (error) {
    if (systemCodeOf(error) !== 'EEXIST') throw error;
    return false;
  }
}

async function exists(path: string): Promise<boolean> {
  return (await unlessMissing<object | undefined>(stat(path), undefined)) !== undefined;
}

function notADirectory(directory: string): LogStoreError {
  return new LogStoreError('FOLDER_NOT_A_FOLDER', `${directory} is not a directory: choose another path for the data.`);
}

/** Checks that the directory belongs to this server, or initializes it if it is empty. */
async function identify(directory: string, { clusterId, serverId }: FolderIdentity): Promise<void> {
  const disk = nodeDisk();
  const found = await readIdentity(disk, directory);
  if (found === undefined) {
    const names = await readdir(directory);
    refuseUnfinishedRestore(directory, names);
    refuseForeign(directory, names);
    // Write `meta` last, because once it exists a missing hard state counts as damage.
    if (!names.includes(HARD_STATE_FILE)) await createHardState(disk, directory, HARD_STATE_ZERO);
    return writeIdentity(disk, directory, { clusterId, serverId });
  }
  checkIdentity(directory, found, { clusterId, serverId });
  // A restore was killed just before it removed its progress file. Remove the file now: if `meta`
  // were lost later, the next restore would roll the completed one back.
  if (await exists(`${directory}/${RESTORE_FILE}`)) await endSteps(disk, directory);
}

/** @throws LogStoreError FOLDER_FOREIGN if the file names show that a restore was interrupted. */
export function refuseUnfinishedRestore(directory: string, names: readonly string[]): void {
  if (names.includes(META_FILE) || !(names.includes(RESTORE_FILE) || names.includes(RESTORE_DIRECTORY))) return;
  throw new LogStoreError('FOLDER_FOREIGN', `A restore into ${directory} was interrupted: run that restore again.`);
}

/**
 * Checks that the directory's recorded cluster id and server id match the configured ones.
 *
 * @throws LogStoreError FOLDER_OF_OTHER_CLUSTER, FOLDER_OF_OTHER_SERVER.
 */
export function checkIdentity(directory: string, found: FolderIdentity, { clusterId, serverId }: FolderIdentity): void {
  if (found.clusterId !== clusterId) {
    throw new LogStoreError(
      'FOLDER_OF_OTHER_CLUSTER',
      `The data directory ${directory} belongs to cluster "${found.clusterId}", but this server is configured for "${clusterId}": correct the cluster id or the directory.`,
    );
  }
  if (found.serverId !== serverId) {
    throw new LogStoreError(
      'FOLDER_OF_OTHER_SERVER',
      `The data directory ${directory} belongs to server ${found.serverId}, but this is server ${serverId}: correct the server id or the directory.`,
    );
  }
}

/**
 * Rejects a directory without `meta` unless it is empty, apart from the files that an interrupted
 * initialization or `rm -rf DIR/*` may have left.
 */
export function refuseForeign(directory: string, names: readonly string[]): void {
  if (names.some(isSegmentOrSnapshot)) {
    throw new LogStoreError(
      'FOLDER_DAMAGED',
      `${directory} holds a zkl server's data, but its file ${META_FILE} is missing. ${LOST_DIRECTORY_ADVICE}`,
    );
  }
  const ours = [LOCK_FILE, HARD_STATE_FILE, GIT_IGNORE_FILE, 'lost+found'];
  const isOurs = (name: string): boolean =>
    ours.includes(name) || LOCK_SOCKET_NAME.test(name) || name.endsWith(TEMPORARY_SUFFIX);
  const foreign = names.find((name) => !isOurs(name));
  if (foreign === undefined) return;
  throw new LogStoreError(
    'FOLDER_FOREIGN',
    `The directory ${directory} contains files that do not belong to a zkl server (${foreign}): choose an empty directory.`,
  );
}
