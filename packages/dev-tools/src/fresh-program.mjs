/**
 * Bundles a program of this repository into one file, and rebuilds it when a source has changed.
 * Loading and transpiling hundreds of source files would make each start ten times slower. Imports
 * no package but esbuild.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import nodeModule from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import './require-nodejs.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const cache = join(root, 'node_modules', '.cache', 'zkl');

/** How a program is bundled. @type {import('esbuild').BuildOptions} */
export const PROGRAM_BUILD = {
  absWorkingDir: root,
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  conditions: ['@zkl/source'],
  // Bundled CommonJS dependencies call `require` for Node.js built-in modules.
  banner: {
    js: "import { createRequire as requireFrom } from 'node:module';\nconst require = requireFrom(import.meta.url);",
  },
};

/** Identifies a file's version by modification time and size. @param {string} path */
function stamp(path) {
  const found = statSync(resolve(root, path), { throwIfNoEntry: false });
  return found && `${found.mtimeMs} ${found.size}`;
}

/** @param {string} list */
function isFresh(list) {
  try {
    /** @type {Record<string, string>} */
    const stamps = JSON.parse(readFileSync(list, 'utf8'));
    return Object.entries(stamps).every(([path, known]) => stamp(path) === known);
  } catch {
    return false;
  }
}

/**
 * Returns the up-to-date bundle of a program.
 *
 * @param {string} source - Its TypeScript file, relative to the repository's root.
 * @param {string} [directory] - Where the bundle is kept. Default: a cache in node_modules.
 * @returns {Promise<string>} The bundle's URL.
 */
export async function freshProgram(source, directory = cache) {
  const name = source.replace(/^packages\//, '').replace(/\W+/g, '-');
  const [file, list] = [join(directory, `${name}.mjs`), join(directory, `${name}.json`)];
  if (!isFresh(list)) await make(source, file, list);
  return pathToFileURL(file).href;
}

/**
 * Runs a CLI program in this process, and makes it start servers from a bundle too.
 *
 * @param {string} source
 */
export async function runFresh(source) {
  // Without a listener, this signal opens the debugger of Node.js.
  process.on('SIGUSR1', () => undefined);
  const [program, server] = await Promise.all([
    freshProgram(source),
    freshProgram('packages/server/src/bin/zkl-server.ts'),
  ]);
  process.env.ZKL_SERVER_PROGRAM ??= fileURLToPath(server);
  await importProgram(program);
}

/**
 * Runs a bundle with Node.js's compile cache. The cache needs no check of its permissions, because
 * whoever can write to it can also replace the bundles beside it.
 *
 * @param {string} url
 */
export async function importProgram(url) {
  nodeModule.enableCompileCache(join(cache, 'compiled'));
  await import(url);
}

/** @param {string} source @param {string} file @param {string} list */
async function make(source, file, list) {
  const { build } = await import('esbuild');
  const made = await build({
    ...PROGRAM_BUILD,
    entryPoints: [source],
    outfile: file,
    write: false,
    metafile: true,
    logLevel: 'warning',
  });
  const inputs = [...Object.keys(made.metafile.inputs), relative(root, fileURLToPath(import.meta.url))];
  const stamps = Object.fromEntries(inputs.map((path) => [path, stamp(path)]));
  mkdirSync(dirname(file), { recursive: true });
  // Write the list of stamps last, so that an interrupted build is never taken as up to date.
  rmSync(list, { force: true });
  replace(file, made.outputFiles[0]?.contents ?? '');
  replace(list, JSON.stringify(stamps));
}

/**
 * Replaces a file atomically, because another process may be starting the same program.
 *
 * @param {string} path @param {string | Uint8Array} contents
 */
function replace(path, contents) {
  const temporary = `${path}.${process.pid}`;
  writeFileSync(temporary, contents, { mode: 0o755 });
  renameSync(temporary, path);
}
