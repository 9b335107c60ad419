/**
 * Hides a directory that zkl has created inside a project from git, and from the build tools that
 * read whatever git does not ignore. Its logs are large, and its lock socket crashes some of them.
 *
 * Release 0.6 refuses a directory that has a `.gitignore` but no `meta`. So a new directory first
 * gets a temporary file, which all releases accept, and that is renamed once `meta` exists. Outside
 * of projects nothing is written, so that a server's directory is empty after `rm -rf DIR/*`.
 */
import { lstat, realpath, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { TEMPORARY_SUFFIX } from '../base/format.js';

export const GIT_IGNORE_FILE = '.gitignore';
const PENDING_FILE = GIT_IGNORE_FILE + TEMPORARY_SUFFIX;
const TEXT = '# Created by zkl, whose data do not belong in a repository.\n*\n';

/** Call this only for a directory that was just created: the user's own may hold other files. */
export async function prepareGitIgnore(directory: string): Promise<void> {
  try {
    if (await isInProject(dirname(await realpath(directory)))) await writeFile(join(directory, PENDING_FILE), '');
  } catch {
    // A server works without the file.
  }
}

/** Completes `prepareGitIgnore`, even that of an earlier process. Keeps an existing file. */
export async function finishGitIgnore(directory: string): Promise<void> {
  const [pending, file] = [join(directory, PENDING_FILE), join(directory, GIT_IGNORE_FILE)];
  try {
    if (!(await exists(pending))) return;
    if (await exists(file)) return await rm(pending);
    await writeFile(pending, TEXT, { flush: true });
    await rename(pending, file);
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
