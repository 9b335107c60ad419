import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { statSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Runs git in a directory. The status is null if git is not installed. */
export function runGit(directory: string, ...words: readonly string[]): SpawnSyncReturns<string> {
  // The configuration of a repository can name a program as its file system monitor.
  const args = ['-c', 'core.fsmonitor=false', '-C', directory, ...words];
  return spawnSync('git', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'], maxBuffer: 2 ** 26 });
}

/** The top of the working tree around a real path. Like git, it stays on one file system. */
export function findWorkTree(directory: string): string | undefined {
  try {
    if (statSync(join(directory, '.git', 'objects')).isDirectory()) return directory;
  } catch (error) {
    // `.git` may also be closed to this user, or be a file, as in a submodule.
    const isClosed = (error as NodeJS.ErrnoException).code === 'EACCES';
    if (isClosed || statSync(join(directory, '.git'), { throwIfNoEntry: false })?.isFile()) return directory;
  }
  const parent = dirname(directory);
  return parent === directory || statSync(parent).dev !== statSync(directory).dev ? undefined : findWorkTree(parent);
}
