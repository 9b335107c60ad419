import { access, constants, open, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { LogStoreError, systemCodeOf } from '../base/errors.ts';
import { DAMAGE_FILE, HARD_STATE_FILE, META_FILE, NOTES_FILE, sequenceOf, snapshotZxidOf } from '../base/format.ts';

const DENIED: ReadonlySet<unknown> = new Set(['EACCES', 'EPERM', 'EROFS']);

/** Rejects with a system error unless this user can list and modify the directory. */
export function checkDirectory(directory: string): Promise<void> {
  return access(directory, constants.R_OK | constants.W_OK | constants.X_OK);
}

/**
 * Opens each of the store's files with the access that the store needs, and rejects if that is
 * denied. Later on, a permission error would be mistaken for a disk failure.
 */
export async function checkFiles(directory: string): Promise<void> {
  for (const name of await readdir(directory)) {
    const isWritten = name === HARD_STATE_FILE || sequenceOf(name) !== undefined;
    const isRead = [META_FILE, NOTES_FILE, DAMAGE_FILE].includes(name) || snapshotZxidOf(name) !== undefined;
    if (!isWritten && !isRead) continue;
    try {
      await (await open(join(directory, name), isWritten ? 'r+' : 'r')).close();
    } catch (error) {
      // Only permission errors matter here. Recovery handles all others.
      if (DENIED.has(systemCodeOf(error))) throw error;
    }
  }
}

/** Converts a permission error into one that explains how to fix it. Undefined for other errors. */
export async function explainDenial(directory: string, cause: unknown): Promise<LogStoreError | undefined> {
  const code = systemCodeOf(cause);
  if (!DENIED.has(code)) return undefined;
  const why =
    code === 'EROFS'
      ? 'its file system is read-only. Mount it writable, or choose another directory'
      : await ownership((cause as NodeJS.ErrnoException).path ?? directory, directory);
  const message = `The data directory ${directory} cannot be used (${code}): ${why}.`;
  return new LogStoreError('FOLDER_NOT_WRITABLE', message, { cause });
}

/**
 * Describes the owner and mode of `path`. If it is missing or inaccessible, describes its nearest
 * accessible parent, which is what denied the access.
 */
async function ownership(path: string, directory: string): Promise<string> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined && dirname(path) !== path) return ownership(dirname(path), directory);
  const user = process.geteuid?.();
  if (found === undefined || user === undefined) return `give this user read and write access to ${path}`;
  const mode = (found.mode & 0o777).toString(8).padStart(3, '0');
  const facts = `${path} belongs to ${nameOf(found.uid)} with mode ${mode}, and this process runs as ${nameOf(user)}`;
  if (!path.startsWith(directory))
    return `${facts}. Create the data directory for this user, in a location that this user can access`;
  if (found.uid === user) return `${facts}. Give the owner read and write access (chmod u+rwX)`;
  return `${facts}. Make this user the owner of the data directory and its contents (chown -R ${user})`;
}

function nameOf(uid: number): string {
  return uid === 0 ? 'root' : `user ${uid}`;
}
