/**
 * How the client is bundled, both as its own package and for the installation from git.
 *
 * @import { Plugin } from 'esbuild'
 */
import { readFile, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';

/** Small entry points that are imported without the client, as by a server that counts jobs. */
const STANDALONE = ['signals/index.ts', 'internal-jobs.ts'];
/** With their imports, what the main entry shares with others. None imports a module of Node.js. */
const SHARED = [
  'client/zkl-client.ts',
  'surface.ts',
  'client/create-client-over.ts',
  'client-interceptor.ts',
  'engine/telemetry/open-telemetry.ts',
  'environment.ts',
  'transport/channel/connect-protocol.ts',
];

/**
 * esbuild makes a chunk for each set of entry points that share some code, and Node.js then has to
 * resolve and read over fifty files. If each entry point reaches the whole client, that is one
 * chunk.
 *
 * @param {string} sources - The client's `src` directory.
 * @returns {Plugin}
 */
export function oneSharedChunk(sources) {
  return {
    name: 'one shared chunk',
    setup(build) {
      // The added imports generate no code, as intended, but still decide about the chunks.
      build.initialOptions.logOverride = { 'ignored-bare-import': 'silent' };
      build.onResolve({ filter: /./ }, ({ path, kind, resolveDir }) => {
        if (kind !== 'entry-point') return undefined;
        const file = relative(sources, resolve(resolveDir, path)).replaceAll(sep, '/');
        return STANDALONE.includes(file) ? undefined : { path: file, namespace: 'entry' };
      });
      build.onLoad({ filter: /./, namespace: 'entry' }, ({ path }) => ({
        contents: [...SHARED.map((file) => `import './${file}';`), `export * from './${path}';`].join('\n'),
        resolveDir: resolve(sources),
      }));
    },
  };
}

const TOP_LEVEL_CALL = /^(var \w+ = )((?:new )?[\w.]+\()/gm;
const TOP_LEVEL_CLASS = /^var (\w+) = class (.*\{\n(?:(?: .*)?\n)*\});$/gm;
const COMPUTED_MEMBER = /^ {2}(?:static |async |get |\*)*\[/m;

/**
 * Marks top-level variables as free of side effects, so that an application's bundler drops the
 * unused ones. `"sideEffects": false` applies only to whole files. Within one, a bundler keeps
 * every call, every class with a member such as `[dispose]`, and all that they refer to.
 *
 * @param {string} code - An ES module as esbuild formats it.
 */
export function markPure(code) {
  return code.replace(TOP_LEVEL_CALL, '$1/* @__PURE__ */ $2').replace(TOP_LEVEL_CLASS, (statement, name, rest) => {
    if (!COMPUTED_MEMBER.test(rest)) return statement;
    const named = /^(?:extends |\{)/.test(rest) ? `${name} ${rest}` : rest;
    // V8 compiles a parenthesized `function` at once, but would parse an arrow function twice.
    return `var ${name} = /* @__PURE__ */ (function () { return class ${named}; })();`;
  });
}

/**
 * Bundles croner behind a `require`. esbuild turns that into a function, so a program without a
 * schedule never evaluates it.
 *
 * @type {Plugin}
 */
export const lazyCroner = {
  name: 'lazy croner',
  setup(build) {
    build.onLoad({ filter: /load-croner\.ts$/ }, ({ path }) => {
      const file = createRequire(path).resolve('croner');
      const contents = `export const loadCroner = () => require('./${basename(file)}');`;
      return { contents, resolveDir: dirname(file) };
    });
  },
};

/**
 * Leaves the registry of `@bufbuild/protobuf` out of the client. `outline-registry.ts` says why.
 *
 * @type {Plugin}
 */
export const outlineRegistry = {
  name: 'outline registry',
  setup(build) {
    build.onLoad({ filter: /protocol[\\/]src[\\/]outline\.ts$/ }, async ({ path }) => {
      const source = await readFile(path, 'utf8');
      return { contents: source.replace("from '@bufbuild/protobuf'", "from './outline-registry.js'"), loader: 'ts' };
    });
  },
};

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
