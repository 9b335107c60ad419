/**
 * Emits declaration files with the native TypeScript compiler, for tsup to bundle. Given sources,
 * tsup would load the whole program in the JavaScript compiler, once for each directory that has an
 * entry point.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const PACKAGES = fileURLToPath(new URL('../..', import.meta.url));
const TSC = fileURLToPath(new URL('bin/tsc', import.meta.resolve('@typescript/native/package.json')));

/** The compiler's configuration, which is written beside the declarations. */
export const PROJECT_FILE = 'emit.json';

/**
 * Writes one declaration file for each source that `entries` reach, and returns their paths. They
 * have the same place in `directory` as their sources have in `packages`. Types are not checked.
 *
 * @param {readonly string[]} entries
 * @param {string} directory
 * @param {Iterable<readonly [string, string]>} bundled - The specifiers and sources of the packages
 *   that get declarations too.
 */
export function emitDeclarations(entries, directory, bundled = []) {
  const compilerOptions = {
    noEmit: false,
    declaration: true,
    emitDeclarationOnly: true,
    sourceMap: false,
    noCheck: true,
    stripInternal: true,
    rootDir: PACKAGES,
    outDir: '.',
    paths: Object.fromEntries([...bundled].map(([name, source]) => [name, [realpathSync(source)]])),
  };
  // `PACKAGES` is a real path, but on Windows the working directory may be below a junction.
  const files = entries.map((entry) => realpathSync(entry));
  const project = join(directory, PROJECT_FILE);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  writeFileSync(project, JSON.stringify({ extends: join(PACKAGES, '../tsconfig.base.json'), compilerOptions, files }));
  execFileSync(process.execPath, [TSC, '--singleThreaded', '--project', project], { stdio: 'inherit' });
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.d.ts'))
    .map((name) => join(directory, name));
}
