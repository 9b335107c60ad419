import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from '../compare/peers/packages.ts';
import type { Surroundings } from '../stores/surroundings.ts';

const CACHE = fileURLToPath(new URL('../../node_modules/.cache/peers/clients/', import.meta.url));
/** For `createRequire` in another process, which then finds the installed clients. */
export const CLIENTS_BASE: string = join(CACHE, 'from.js');

/**
 * The module of a client that the repository does not depend on: installed once into a folder of
 * its own.
 *
 * @returns Undefined when it cannot be had, which is said.
 */
export async function npmClient<T>(
  name: string,
  version: string,
  surroundings: Pick<Surroundings, 'say' | 'mayInstall'>,
): Promise<T | undefined> {
  const { say, mayInstall } = surroundings;
  const load = (): T | undefined => {
    // Asked for before it is there, a module stays unknown to this process.
    const from = existsSync(join(CACHE, 'node_modules', name)) ? CLIENTS_BASE : import.meta.url;
    try {
      return createRequire(from)(name) as T;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'MODULE_NOT_FOUND') return undefined;
      throw error;
    }
  };
  const found = load();
  if (found !== undefined) return found;
  if (mayInstall) {
    say(`installing ${name} from the npm registry`);
    await mkdir(CACHE, { recursive: true });
    const flags = ['--prefix', CACHE, '--no-audit', '--no-fund', '--ignore-scripts'];
    const installed = run('npm', ['install', ...flags, `${name}@${version}`], CACHE);
    if (installed.ok) return load();
    say(installed.words);
  }
  say(`the client ${name} is missing: left out`);
  return undefined;
}
