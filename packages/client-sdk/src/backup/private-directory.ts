import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const GIT_IGNORE = '# Created by zkl: secrets and backups do not belong in a repository.\n*\n';

/**
 * Creates a directory for secrets or backups, which only its owner can open and which git ignores.
 * Leaves an existing directory as it is, because that may hold the user's own files.
 */
export async function makePrivateDirectory(directory: string): Promise<void> {
  if ((await mkdir(directory, { recursive: true, mode: 0o700 })) === undefined) return;
  await writeFile(join(directory, '.gitignore'), GIT_IGNORE, { mode: 0o600 });
}
