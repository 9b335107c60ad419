import { readdir, rename, rm } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { LogStoreError, unlessMissing } from './base/errors.ts';
import { LOCK_FILE, LOCK_SOCKET_NAME } from './base/format.ts';
import { lockFolder } from './directory/directory-lock.ts';
import { nodeDisk } from './disk/node-disk.ts';

const INFIX = '.before-';

const isLock = (name: string): boolean => name === LOCK_FILE || LOCK_SOCKET_NAME.test(name);

/**
 * Renames a data directory to its sibling `DIRECTORY.before-NAME`, so that its server starts empty.
 * The contents may be damaged, and are not read. Resolves with the new path, or with undefined if
 * there was nothing to move.
 *
 * @param confirm - Runs while the directory is locked. If it throws, nothing is moved.
 * @throws LogStoreError `FOLDER_IN_USE`, or `FOLDER_FOREIGN` if the name was used before. The
 *   directory then has data from after that restore, which an outdated command must not move.
 */
export async function moveDataAside(
  path: string,
  name: string,
  confirm: () => Promise<void>,
): Promise<string | undefined> {
  const directory = resolve(path);
  const aside = `${directory}${INFIX}${name}`;
  if (!(await hasContents(directory))) return undefined;
  const lock = await lockFolder(directory);
  try {
    if (await hasContents(aside)) {
      throw new LogStoreError(
        'FOLDER_FOREIGN',
        `${aside} exists, so the restore "${name}" has run before, and ${directory} has newer data. To replace that data too, give the restore a new name.`,
      );
    }
    await confirm();
    await rename(directory, aside);
    await nodeDisk().syncFolder(dirname(directory));
    // The lock has moved too, and `release` looks for it at the old path.
    for (const file of (await readdir(aside)).filter(isLock)) await rm(join(aside, file), { force: true });
    return aside;
  } finally {
    await lock.release();
  }
}

/** Lists the paths to which {@link moveDataAside} has moved this directory. */
export async function movedCopiesOf(directory: string): Promise<string[]> {
  // A user who cannot read the parent has not renamed anything in it.
  const names = await readdir(dirname(directory)).catch(() => []);
  const prefix = `${basename(directory)}${INFIX}`;
  return names.filter((name) => name.startsWith(prefix)).map((name) => join(dirname(directory), name));
}

async function hasContents(directory: string): Promise<boolean> {
  return !(await unlessMissing<string[]>(readdir(directory), [])).every(isLock);
}
