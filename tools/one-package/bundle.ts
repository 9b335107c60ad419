import { join, posix, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type BuildOptions, type Plugin } from 'esbuild';
import { fewChunks } from '@zkl/dev-tools/client-bundle';
import { PREBUILT_FILE, prebuiltConsole } from '../../packages/console/src/build/prebuild.ts';
import { linkHelperFiles, withoutChildProgram } from '../../packages/server/build/helper-files.ts';
import { nameInOne, type Entry } from './entries.ts';

/** The client also runs in browsers, and passes through the parsers of its users' bundlers. */
const CLIENT_TARGET = { target: 'es2022' } as const satisfies BuildOptions;
/** Node.js 22 cannot parse `using`, and would fail before a server says what to install. */
const TARGET = { target: 'node26', supported: { using: false } } as const satisfies BuildOptions;

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
export const CLIENT_SOURCES = 'packages/client-sdk/src';
/** Stands for `dist/esm` in an import of the client, until the importing file's path is known. */
const CLIENT_PREFIX = 'zkl:client/';

/** An ES module of the package. */
export interface BundledFile {
  /** Relative to the repository's root, with forward slashes on every system. */
  readonly path: string;
  readonly code: string;
  /** The `path` of each file, or the specifier of each external module, that it imports. */
  readonly imports: readonly string[];
}

const externalPackages: Plugin = {
  name: 'external packages',
  setup: (hooks) =>
    hooks.onResolve({ filter: /^[^./]/ }, ({ path, kind }) => {
      if (path.startsWith('@zkl/client-sdk')) return { path: `${CLIENT_PREFIX}${nameInOne(path)}.js`, external: true };
      return kind === 'entry-point' || path.startsWith('@zkl/') ? undefined : { path, external: true };
    }),
};

/**
 * Bundles the entry points, without writing anything. The client is bundled apart, as in its own
 * package: chunks that it shared with the server would make its import load a hundred files.
 */
export async function bundle(entries: readonly Entry[]): Promise<readonly BundledFile[]> {
  const client = entries.filter(({ source }) => source.startsWith(CLIENT_SOURCES));
  const others = entries.filter((entry) => !client.includes(entry));
  const [ofClient, ofOthers] = await Promise.all([
    bundleWith(client, {
      ...CLIENT_TARGET,
      chunkNames: 'chunks/client-[hash]',
      plugins: [fewChunks(join(ROOT, CLIENT_SOURCES))],
    }),
    // The chunks of both formats are two levels below `dist`.
    bundleWith(others, {
      ...TARGET,
      chunkNames: 'chunks/[hash]',
      plugins: [prebuiltConsole(`../../${PREBUILT_FILE}`), withoutChildProgram, externalPackages],
    }),
  ]);
  return [...ofClient, ...ofOthers];
}

async function bundleWith(
  entries: readonly Entry[],
  options: Pick<BuildOptions, 'target' | 'supported' | 'chunkNames' | 'plugins'>,
): Promise<BundledFile[]> {
  const { metafile, outputFiles } = await build({
    ...options,
    platform: 'node',
    logLevel: 'warning',
    absWorkingDir: ROOT,
    entryPoints: Object.fromEntries(entries.map(({ name, source }) => [name, source])),
    outdir: 'dist/esm',
    bundle: true,
    splitting: true,
    format: 'esm',
    conditions: ['@zkl/source'],
    metafile: true,
    write: false,
  });
  return outputFiles.map((file) => {
    const path = relative(ROOT, file.path).replaceAll(sep, '/');
    const toRoot = posix.relative(posix.dirname(path), 'dist/esm') || '.';
    const code = linkHelperFiles(file.text, path).replaceAll(CLIENT_PREFIX, `${toRoot}/`);
    const imports = metafile.outputs[path]!.imports.map((imported) =>
      imported.path.replace(CLIENT_PREFIX, 'dist/esm/'),
    );
    return { path, code, imports };
  });
}
