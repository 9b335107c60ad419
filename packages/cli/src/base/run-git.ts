import { spawnSync, type SpawnSyncReturns } from 'node:child_process';

/** Runs git in a directory. The status is null if git is not installed. */
export function runGit(directory: string, ...words: readonly string[]): SpawnSyncReturns<string> {
  // The configuration of a repository can name a program as its file system monitor.
  const args = ['-c', 'core.fsmonitor=false', '-C', directory, ...words];
  return spawnSync('git', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'], maxBuffer: 2 ** 26 });
}
