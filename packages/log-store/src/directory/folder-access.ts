import { access, constants, open, readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { LogStoreError, systemCodeOf } from '../base/errors.js';
import { DAMAGE_FILE, HARD_STATE_FILE, META_FILE, NOTES_FILE, sequenceOf, snapshotZxidOf } from '../base/format.js';

const DENIED: ReadonlySet<unknown> = new Set(['EACCES', 'EPERM', 'EROFS']);

/** Rejects with the system's error unless this user may list the folder and change it. */
export function checkFolder(folder: string): Promise<void> {
  return access(folder, constants.R_OK | constants.W_OK | constants.X_OK);
}

/**
 * Opens each file of the store as the store may, and rejects with the system's error when that is
 * denied. Found later, such a file would pass for a failed disk.
 */
export async function checkFiles(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const isWritten = name === HARD_STATE_FILE || sequenceOf(name) !== undefined;
    const isRead = [META_FILE, NOTES_FILE, DAMAGE_FILE].includes(name) || snapshotZxidOf(name) !== undefined;
    if (!isWritten && !isRead) continue;
    try {
      await (await open(join(folder, name), isWritten ? 'r+' : 'r')).close();
    } catch (error) {
      // All else is for the recovery to judge.
      if (DENIED.has(systemCodeOf(error))) throw error;
    }
  }
}

/** Says who or what keeps this user from a data folder. Undefined for any other error. */
export async function explainDenial(folder: string, cause: unknown): Promise<LogStoreError | undefined> {
  const code = systemCodeOf(cause);
  if (!DENIED.has(code)) return undefined;
  const why =
    code === 'EROFS'
      ? 'its file system is read-only. Mount it writable, or choose another directory'
      : await ownership((cause as NodeJS.ErrnoException).path ?? folder, folder);
  const message = `The data directory ${folder} cannot be used (${code}): ${why}.`;
  return new LogStoreError('FOLDER_NOT_WRITABLE', message, { cause });
}

/** What is missing or hidden was denied by the nearest folder above it. */
async function ownership(path: string, folder: string): Promise<string> {
  const found = await stat(path).catch(() => undefined);
  if (found === undefined && dirname(path) !== path) return ownership(dirname(path), folder);
  const user = process.geteuid?.();
  if (found === undefined || user === undefined) return `give this user read and write access to ${path}`;
  const mode = (found.mode & 0o777).toString(8).padStart(3, '0');
  const facts = `${path} belongs to ${nameOf(found.uid)} with mode ${mode}, and this process runs as ${nameOf(user)}`;
  if (!path.startsWith(folder))
    return `${facts}. Create the data directory for this user, in a location that this user can access`;
  if (found.uid === user) return `${facts}. Give the owner read and write access (chmod u+rwX)`;
  return `${facts}. Make this user the owner of the data directory and its contents (chown -R ${user})`;
}

function nameOf(uid: number): string {
  return uid === 0 ? 'root' : `user ${uid}`;
}
