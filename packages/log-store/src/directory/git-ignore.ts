/**
 * Hides a directory that zkl has created inside a project from git, and from the build tools that
 * read whatever git does not ignore. Its logs are large, and its lock socket crashes some of them.
 *
 * Outside of projects nothing is written, so that a server's directory is empty after
 * `rm -rf DIR/*`.
 */
import { lstat, realpath, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';

export const GIT_IGNORE_FILE = '.gitignore';
const TEXT = '# Created by zkl, whose data do not belong in a repository.\n*\n';

/** Call this only for a directory that was just created: the user's own may hold other files. */
export async function writeGitIgnore(directory: string): Promise<void> {
  try {
    if (await isInProject(dirname(await realpath(directory))))
      await writeFile(join(directory, GIT_IGNORE_FILE), TEXT, { flush: true });
  } catch {
    // A server works without the file.
  }
}

/** A project with a `package.json` may become a repository later. */
async function isInProject(directory: string): Promise<boolean> {
  if ((await exists(join(directory, '.git'))) || (await exists(join(directory, 'package.json')))) return true;
  return dirname(directory) !== directory && isInProject(dirname(directory));
}

function exists(path: string): Promise<boolean> {
  return lstat(path).then(
    () => true,
    () => false,
  );
}
