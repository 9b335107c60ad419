/**
 * Programs of this repository as one file each, made from the sources when one of them has changed:
 * loading hundreds of files and translating them costs each start ten times as much. Node's own
 * modules and esbuild only.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

if (Number.parseInt(process.versions.node, 10) < 20) {
  console.error(`zkl: Node.js ${process.versions.node} is too old: install Node.js 20.19, 22.2 or later`);
  process.exit(2);
}

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const cache = join(root, 'node_modules', '.cache', 'zkl');

/** What a file was when it was read: a change of it changes one of the two. @param {string} path */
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
 * The JavaScript file of a program, as its sources are now.
 *
 * @param {string} source - Its TypeScript file, from the root of the repository.
 * @returns {Promise<string>} The file's URL.
 */
export async function freshProgram(source) {
  const name = source.replace(/^packages\//, '').replace(/\W+/g, '-');
  const [file, list] = [join(cache, `${name}.mjs`), join(cache, `${name}.json`)];
  if (!isFresh(list)) await make(source, file, list);
  return pathToFileURL(file).href;
}

/**
 * Runs a program of the command line in this process, and has it start its servers from their
 * sources too.
 *
 * @param {string} source
 */
export async function runFresh(source) {
  const [program, server] = await Promise.all([
    freshProgram(source),
    freshProgram('packages/server/src/bin/zkl-server.ts'),
  ]);
  process.env.ZKL_SERVER_PROGRAM ??= fileURLToPath(server);
  await import(program);
}

/** @param {string} source @param {string} file @param {string} list */
async function make(source, file, list) {
  const { build } = await import('esbuild');
  const made = await build({
    absWorkingDir: root,
    entryPoints: [source],
    outfile: file,
    write: false,
    bundle: true,
    metafile: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    conditions: ['@zkl/source'],
    // What was written as CommonJS asks for Node's modules by this name.
    banner: {
      js: "import { createRequire as requireFrom } from 'node:module';\nconst require = requireFrom(import.meta.url);",
    },
    logLevel: 'warning',
  });
  const inputs = [...Object.keys(made.metafile.inputs), relative(root, fileURLToPath(import.meta.url))];
  const stamps = Object.fromEntries(inputs.map((path) => [path, stamp(path)]));
  mkdirSync(cache, { recursive: true });
  // The list last: whoever is killed in between has made nothing that counts.
  rmSync(list, { force: true });
  replace(file, made.outputFiles[0]?.contents ?? '');
  replace(list, JSON.stringify(stamps));
}

/**
 * Whole or not at all: others may start the same program now.
 *
 * @param {string} path @param {string | Uint8Array} contents
 */
function replace(path, contents) {
  const temporary = `${path}.${process.pid}`;
  writeFileSync(temporary, contents, { mode: 0o755 });
  renameSync(temporary, path);
}
