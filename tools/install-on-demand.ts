import { cpSync, existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { sync as spawnSync } from 'cross-spawn';

/** Installs a tool that has its own lock file, unless it was installed from the same lock file. */
export function installOnDemand(name: string, directory: string): void {
  const lock = join(directory, 'package-lock.json');
  const installedLock = join(directory, 'node_modules/.installed-lock.json');
  if (existsSync(installedLock) && readFileSync(installedLock).equals(readFileSync(lock))) return;
  console.error(`Installing ${name} into ${relative('.', directory)} (needed once).`);
  // `npm run` passes the repository's root as the prefix to child processes, so override it.
  const args = ['ci', '--prefix=.', '--include=dev', '--ignore-scripts', '--loglevel=error'];
  const { status, error } = spawnSync('npm', args, { cwd: directory, stdio: 'inherit' });
  if (status !== 0) throw new Error(`npm ci failed: ${error?.message ?? 'see its output above'}`);
  cpSync(lock, installedLock);
}
