/**
 * How the client is bundled, both as its own package and for the installation from git.
 *
 * @import { Plugin } from 'esbuild'
 */
import { readFile, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join, relative, resolve, sep } from 'node:path';

/** Small entry points that are imported without the client, as by a server that counts jobs. */
const STANDALONE = ['internal-signals.ts', 'internal-jobs.ts'];
/** With their imports, what the main entry shares with others. None imports a module of Node.js. */
const SHARED = [
  'client/zkl-client.ts',
  'client/create-client-over.ts',
  'client-interceptor.ts',
  'engine/telemetry/open-telemetry.ts',
  'environment.ts',
  'transport/channel/connect-protocol.ts',
];
/**
 * The entry points that do not reach all recipes, which puts the client, `withLock` and the other
 * recipes into separate chunks. An application's bundler drops an unused chunk entirely, but within
 * a used one it keeps every top-level call and every class with a computed member.
 */
const WITHOUT_RECIPES = ['channels/index.ts', 'recipes/with-lock.ts'];

/**
 * esbuild makes a chunk for each set of entry points that share some code, and Node.js then has to
 * resolve and read over fifty files. If each entry point reaches the whole client, only a few
 * chunks remain.
 *
 * @param {string} sources - The client's `src` directory.
 * @returns {Plugin}
 */
export function fewChunks(sources) {
  return {
    name: 'few chunks',
    setup(build) {
      // The added imports generate no code, as intended, but still decide about the chunks.
      build.initialOptions.logOverride = { 'ignored-bare-import': 'silent' };
      build.onResolve({ filter: /./ }, ({ path, kind, resolveDir }) => {
        if (kind !== 'entry-point') return undefined;
        const file = relative(sources, resolve(resolveDir, path)).replaceAll(sep, '/');
        return STANDALONE.includes(file) ? undefined : { path: file, namespace: 'entry' };
      });
      build.onLoad({ filter: /./, namespace: 'entry' }, ({ path }) => {
        const reached = WITHOUT_RECIPES.includes(path) ? SHARED : [...SHARED, 'common-exports.ts'];
        const lines = [...reached.map((file) => `import './${file}';`), `export * from './${path}';`];
        return { contents: lines.join('\n'), resolveDir: resolve(sources) };
      });
    },
  };
}

/**
 * Writes the licenses of the bundled packages. `@bufbuild/protobuf` has them only in file headers.
 *
 * @param {string} sources - The client's `src` directory.
 */
export async function writeLicenses(sources) {
  const index = import.meta.resolve('@bufbuild/protobuf');
  const notices = ['This package contains code of @bufbuild/protobuf, under these licenses.\n'];
  for (const file of ['index.js', 'wire/varint.js']) {
    const header = /^\/\/ Copyright.*\n(?:\/\/.*\n)+/.exec(await readFile(new URL(file, index), 'utf8'))?.[0];
    if (header === undefined) throw new Error(`${file} of @bufbuild/protobuf has no license header`);
    notices.push(header.replace(/^\/\/ ?/gm, ''));
  }
  const croner = createRequire(resolve(sources, 'index.ts')).resolve('croner');
  notices.push('It also contains croner, under this license.\n', await readFile(join(croner, '../../LICENSE'), 'utf8'));
  await writeFile('dist/third-party-licenses.txt', notices.join('\n'));
}
