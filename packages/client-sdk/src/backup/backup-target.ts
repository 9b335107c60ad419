// The destinations of a backup: a file, a directory in which the file is named, or a stream.
import { randomBytes } from 'node:crypto';
import { open, readdir, realpath, rm, stat } from 'node:fs/promises';
import { basename, dirname, join, sep } from 'node:path';
import { ZklError } from '../base/api/zkl-error.ts';
import { badArguments } from '../base/options/validate.ts';
import type { BackupMetadata } from './download.ts';
import { makePrivateDirectory } from './private-directory.ts';
import { renameFile } from './rename-file.ts';

/** The part of a Node.js `Writable` that a backup needs. */
export interface BackupStream {
  write(bytes: Uint8Array, done: (error?: Error | null) => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  off(event: 'error', listener: (error: Error) => void): unknown;
}

/** A completed backup. */
export interface SavedBackup extends BackupMetadata {
  /** The file; undefined for a stream. */
  readonly path: string | undefined;
  /** The older backups that were deleted because of `keep`. */
  readonly removed: readonly string[];
}

/** Receives the bytes of one download attempt, and keeps them if the attempt succeeds. */
export type Target = (
  attempt: (write: (bytes: Uint8Array) => Promise<void>) => Promise<BackupMetadata>,
) => Promise<SavedBackup>;

/** A `.part` file that has not been written for this long was left behind by a killed process. */
const ABANDONED_MS = 3_600_000;
/** One large sync at the end would stall a server that shares the disk. */
const SYNC_EVERY_BYTES = 2 << 20;
const PART_ENDING = /^\.[0-9a-f]{12}\.part$/;
const BACKUP_ENDING = /^\d{8}T\d{6}Z-[0-9a-f]{16}\.zklb$/;

export function streamTarget(stream: BackupStream, signal: AbortSignal | undefined): Target {
  const write = (bytes: Uint8Array): Promise<void> =>
    new Promise((resolve, reject) => {
      const onAbort = (): void =>
        reject(new ZklError({ code: 'ABORTED', outcome: 'rejected', message: 'The backup was aborted' }));
      if (signal?.aborted === true) return onAbort();
      signal?.addEventListener('abort', onAbort, { once: true });
      // A failing stream emits 'error' after the write callback, so keep the listener in that case.
      stream.on('error', reject);
      stream.write(bytes, (error) => {
        signal?.removeEventListener('abort', onAbort);
        if (error) return reject(error);
        stream.off('error', reject);
        resolve();
      });
    });
  return async (attempt) => ({ ...(await attempt(write)), path: undefined, removed: [] });
}

export async function pathTarget(path: string, keep: number | undefined): Promise<Target> {
  const found = await stat(path).catch(() => undefined);
  if (path.endsWith('/') || path.endsWith(sep) || found?.isDirectory() === true) return folderTarget(path, keep);
  if (keep !== undefined)
    throw badArguments(
      `The option keep needs a directory, but ${path} is not one`,
      'Add a trailing slash to have the directory created',
    );
  // The final rename would replace a device or a pipe with a regular file.
  if (found?.isFile() === false)
    throw badArguments(`${path} is not a regular file`, 'Pass a file path, a directory path or a writable stream');
  const file = found === undefined ? path : await realpath(path);
  return async (attempt) => ({ ...(await saveFile(file, attempt, () => file)), path, removed: [] });
}

async function folderTarget(directory: string, keep: number | undefined): Promise<Target> {
  await makePrivateDirectory(directory);
  return async (attempt) => {
    // Delete only files that existed before, or two concurrent saves would delete each other's
    // file.
    const before = new Set(keep === undefined ? [] : await readdir(directory));
    const saved = await saveFile(join(directory, 'zkl'), attempt, (facts) => join(directory, nameOf(facts)));
    if (keep === undefined) return { ...saved, removed: [] };
    // Always keep the new backup, even if clock skew gave other files later names.
    const alike = await filesLike(directory, prefixOf(saved), BACKUP_ENDING);
    const others = alike.filter((path) => path !== saved.path && before.has(basename(path)));
    const removed = others
      .sort()
      .sort(byZxid)
      .slice(0, Math.max(0, others.length - (keep - 1)));
    for (const path of removed) await rm(path, { force: true });
    return { ...saved, removed };
  };
}

/**
 * The prefix includes the cluster UUID, so that backups of a cluster that has come back empty never
 * push out the good backups of its old data.
 */
function prefixOf({ clusterId, history = '00000000' }: BackupMetadata): string {
  return `zkl-${clusterId}-${history.slice(0, 8)}-`;
}

/** The time in a name may come from a wrong clock, so the zxid tells which backup is older. */
function byZxid(a: string, b: string): number {
  const zxidOf = (path: string): string => path.slice(path.lastIndexOf('-'));
  return Number(zxidOf(a) > zxidOf(b)) - Number(zxidOf(a) < zxidOf(b));
}

function nameOf(facts: BackupMetadata): string {
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  return `${prefixOf(facts)}${time}-${facts.zxid.toString(16).padStart(16, '0')}.zklb`;
}

/** Writes to a temporary file, and renames it only once it is complete and synced. */
async function saveFile(
  stem: string,
  attempt: Parameters<Target>[0],
  pathOf: (facts: BackupMetadata) => string,
): Promise<BackupMetadata & { readonly path: string }> {
  // Ignore failures: a user may be allowed to write to the directory but not to clean it up.
  await removeAbandoned(stem).catch(() => undefined);
  const part = `${stem}.${randomBytes(6).toString('hex')}.part`;
  const file = await open(part, 'ax', 0o600);
  try {
    let unsynced = 0;
    const facts = await attempt(async (bytes) => {
      await file.appendFile(bytes);
      unsynced += bytes.byteLength;
      if (unsynced < SYNC_EVERY_BYTES) return;
      unsynced = 0;
      await file.datasync();
    });
    await file.sync();
    await file.close();
    const path = pathOf(facts);
    await renameFile(part, path);
    await syncFolder(dirname(path));
    return { ...facts, path };
  } catch (error) {
    await file.close().catch(() => undefined);
    await rm(part, { force: true });
    throw error;
  }
}

async function removeAbandoned(stem: string): Promise<void> {
  for (const path of await filesLike(dirname(stem), basename(stem), PART_ENDING)) {
    if (Date.now() - (await stat(path)).mtimeMs > ABANDONED_MS) await rm(path);
  }
}

async function filesLike(directory: string, prefix: string, ending: RegExp): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true });
  return entries
    .filter((entry) => entry.isFile() && entry.name.startsWith(prefix) && ending.test(entry.name.slice(prefix.length)))
    .map(({ name }) => join(directory, name));
}

async function syncFolder(directory: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await open(directory, 'r');
  const synced = handle.sync().finally(() => handle.close());
  await synced.catch((error: NodeJS.ErrnoException) => {
    // Some network file systems cannot sync a directory.
    if (error.code !== 'EINVAL' && error.code !== 'ENOTSUP') throw error;
  });
}
