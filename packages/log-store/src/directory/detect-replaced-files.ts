import { readdir, stat } from 'node:fs/promises';
import { basename } from 'node:path';
import { systemCodeOf } from '../base/errors.ts';
import { HARD_STATE_FILE } from '../base/format.ts';

/** Any other error says nothing about whether the files exist. */
const GONE: ReadonlySet<unknown> = new Set(['ENOENT', 'ENOTDIR', 'ESTALE']);

/**
 * Distinguishes a directory from a copy at the same path, by the inode of its hard state file. The
 * store keeps that file open, so no other file can get its number.
 */
export async function fingerprintOf(directory: string): Promise<string> {
  const { dev, ino } = await stat(`${directory}/${HARD_STATE_FILE}`, { bigint: true });
  return `${dev}:${ino}`;
}

/** Whether the path certainly no longer leads to the directory with this fingerprint. */
export function isReplaced(directory: string, fingerprint: string): Promise<boolean> {
  return fingerprintOf(directory).then(
    (found) => found !== fingerprint,
    (error: unknown) => GONE.has(systemCodeOf(error)),
  );
}

/**
 * Says in a sentence why the directory no longer has these files, or returns undefined if it does.
 * Rejects if that cannot be found out.
 */
export async function describeMissingFiles(
  directory: string,
  fingerprint: string,
  paths: readonly string[],
): Promise<string | undefined> {
  const subject = `the data directory ${directory}`;
  try {
    const names = new Set(await readdir(directory));
    if (names.has(HARD_STATE_FILE)) {
      if ((await fingerprintOf(directory)) !== fingerprint) return `${subject} has been replaced by another one`;
      const missing = paths.map((path) => basename(path)).find((name) => !names.has(name));
      return missing && `${subject} has lost its file ${missing}`;
    }
    return `${subject} has been emptied or unmounted, or has lost its file ${HARD_STATE_FILE}`;
  } catch (error) {
    if (!GONE.has(systemCodeOf(error))) throw error;
    return `${subject} has been deleted, moved or unmounted`;
  }
}
