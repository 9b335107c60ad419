import { randomUUID } from 'node:crypto';
import { chmod, rm, writeFile } from 'node:fs/promises';
import { renameFile } from './rename-file.ts';

/** Replaces a file atomically: readers see the old or the new content, even after a crash. */
export async function replaceFile(
  file: string,
  content: string | Iterable<string>,
  { mode, signal }: { readonly mode?: number | undefined; readonly signal?: AbortSignal | undefined } = {},
): Promise<void> {
  const temporary = `${file}.${randomUUID().slice(0, 8)}.tmp`;
  try {
    await writeFile(temporary, content, { flag: 'wx', flush: true, mode, signal });
    // The umask applies to the mode of a new file.
    if (mode !== undefined) await chmod(temporary, mode);
    await renameFile(temporary, file);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
}
