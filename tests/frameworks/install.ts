/** Installs a framework and zkl's tarballs where they cannot find the repository's packages. */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { packAll } from '../../tools/packages.ts';
import { runProgram } from '../../tools/run-program.ts';
import { ROOT } from '../cli/manual/follow-page.ts';
import { temporaryDirectory, type Cleanup } from '../support/cleanup.ts';

const CACHE = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'zkl', 'frameworks');
const INSTALL = ['install', '--ignore-scripts', '--no-audit', '--no-fund', '--no-package-lock', '--no-update-notifier'];

/** Returns the tarballs. Their type declarations are slow to build, so this uses Nx's cache. */
export async function packClients(cleanup: Cleanup): Promise<string[]> {
  const directory = await temporaryDirectory(cleanup);
  const names = ['@zkl/client-sdk', '@zkl/nestjs'];
  const only = [`--projects=${names.join(',')}`, '--excludeTaskDependencies'];
  await runProgram('npm', ['run', 'build', '--', ...only], { cwd: ROOT });
  return (await packAll(directory, names)).map(({ filename }) => join(directory, filename));
}

/**
 * Creates a project that has the tarballs installed. Its parent directory holds the dependencies,
 * as the root of a monorepo does, and is kept for later runs.
 */
export async function createProject(
  cleanup: Cleanup,
  dependencies: Readonly<Record<string, string>>,
  tarballs: readonly string[],
): Promise<string> {
  const project = await mkdtemp(join(await installOnce(dependencies), 'app-'));
  cleanup.add(() => rm(project, { recursive: true, force: true }));
  await writeFile(join(project, 'package.json'), JSON.stringify({ private: true }));
  await runProgram('npm', [...INSTALL, '--offline', '--legacy-peer-deps', ...tarballs], { cwd: project });
  return project;
}

async function installOnce(dependencies: Readonly<Record<string, string>>): Promise<string> {
  const manifest = JSON.stringify({ private: true, dependencies });
  const directory = join(CACHE, createHash('sha256').update(manifest).digest('hex').slice(0, 12));
  if (existsSync(directory)) return directory;
  await mkdir(CACHE, { recursive: true });
  // An interrupted installation must not look complete.
  const partial = await mkdtemp(`${directory}-partial-`);
  try {
    await writeFile(join(partial, 'package.json'), manifest);
    await runProgram('npm', [...INSTALL, '--prefer-offline'], { cwd: partial });
    await rename(partial, directory);
  } catch (error) {
    // Another run may have finished first.
    if (!existsSync(directory)) throw error;
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
  return directory;
}
