import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { writeLicenses } from '@zkl/dev-tools/client-bundle';
import { toCommonJs } from '@zkl/dev-tools/commonjs';
import { prebuildConsole } from '../../packages/console/src/build/prebuild.ts';
import { CHILD, writeHelperFiles } from '../../packages/server/build/helper-files.ts';
import { bundle, CLIENT_SOURCES, type BundledFile } from './bundle.ts';
import type { Entry } from './entries.ts';

/**
 * Bundles all packages as ES modules into `dist/esm`, and the importable entry points also as
 * CommonJS into `dist/cjs`. Entry points share chunks, so that each class exists only once.
 * Resolves with the names of the external packages that the bundles import.
 */
export async function makeCode(library: readonly Entry[], commands: readonly Entry[]): Promise<ReadonlySet<string>> {
  const files = await bundle([...library, ...commands]);
  await writeLicenses(CLIENT_SOURCES);
  await prebuildConsole('dist');
  writeHelperFiles('@zkl/client-sdk (or zkl, if you import that name)', `esm/${CHILD.name}.js`);
  const required = reachable(files, library);
  for (const { path, code } of files) {
    write(path, code);
    if (!required.has(path)) continue;
    const converted = await toCommonJs(code, { keepsBuiltinsLive: true });
    write(path.replace('dist/esm/', 'dist/cjs/'), converted);
  }
  const outside = files.flatMap(({ imports }) => imports).filter((path) => !/^(?:node:|zkl:|dist\/|\.)/.test(path));
  return new Set(outside.map(packageOf));
}

/** All that some entry points import, directly or indirectly. */
function reachable(files: readonly BundledFile[], entries: readonly Entry[]): ReadonlySet<string> {
  const found = new Set(entries.map(({ name }) => `dist/esm/${name}.js`));
  for (const path of found) {
    for (const next of files.find((file) => file.path === path)?.imports ?? []) found.add(next);
  }
  return found;
}

/** The package name of a specifier: `@scope/name` for `@scope/name/sub/path`. */
function packageOf(path: string): string {
  return path.split('/', path.startsWith('@') ? 2 : 1).join('/');
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}
