import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { build, transform, type BuildOptions, type Metafile } from 'esbuild';
import { lazyCroner } from '@zkl/dev-tools/tsup';
import { prebuildConsole, PREBUILT_FILE, prebuiltConsole } from '../../packages/console/src/build/prebuild.js';
import {
  CHILD,
  linkHelperFiles,
  withoutChildProgram,
  writeHelperFiles,
} from '../../packages/server/build/helper-files.js';
import type { Entry } from './entries.js';

const common = { platform: 'node', target: 'node20', logLevel: 'warning' } as const satisfies BuildOptions;

/**
 * Bundles all packages as ES modules into `dist/esm`, and the importable entry points also as
 * CommonJS into `dist/cjs`. Entry points share chunks, so that each class exists only once.
 * Resolves with the names of the external packages that the bundles import.
 */
export async function makeCode(library: readonly Entry[], commands: readonly Entry[]): Promise<ReadonlySet<string>> {
  const { metafile, outputFiles } = await build({
    ...common,
    entryPoints: Object.fromEntries([...library, ...commands].map(({ name, source }) => [name, source])),
    outdir: 'dist/esm',
    chunkNames: 'chunks/[hash]',
    bundle: true,
    splitting: true,
    format: 'esm',
    conditions: ['@zkl/source'],
    plugins: [
      // The chunks of both formats are two levels below `dist`.
      prebuiltConsole(`../../${PREBUILT_FILE}`),
      withoutChildProgram,
      lazyCroner,
      {
        name: 'other packages stay outside',
        setup: (hooks) =>
          hooks.onResolve({ filter: /^[^./]/ }, ({ path, kind }) =>
            kind === 'entry-point' || path.startsWith('@zkl/') ? undefined : { path, external: true },
          ),
      },
    ],
    metafile: true,
    write: false,
  });
  await prebuildConsole('dist');
  writeHelperFiles('@zkl/client-sdk (or zkl, if you import that name)', `esm/${CHILD.name}.js`);
  const required = reachable(metafile, library);
  await Promise.all(
    outputFiles.map(async ({ path, text: bundled }) => {
      const text = linkHelperFiles(bundled, path);
      write(path, text);
      const name = relative('dist/esm', path).replaceAll(sep, '/');
      if (!required.has(`dist/esm/${name}`)) return;
      const { code } = await transform(text, { ...common, format: 'cjs' });
      write(join('dist/cjs', name), code);
    }),
  );
  const imports = Object.values(metafile.outputs).flatMap((output) => output.imports);
  const outside = imports.filter(({ external, path }) => external === true && !/^(?:node:|zkl:|\.)/.test(path));
  return new Set(outside.map(({ path }) => packageOf(path)));
}

/**
 * The output files that some entry points import, directly or indirectly. Their paths have forward
 * slashes on every system, as in esbuild's metafile.
 */
function reachable({ outputs }: Metafile, entries: readonly Entry[]): ReadonlySet<string> {
  const found = new Set(entries.map(({ name }) => `dist/esm/${name}.js`));
  for (const path of found) {
    for (const next of outputs[path]?.imports ?? []) if (next.external !== true) found.add(next.path);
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
