/** Counts what a new process loads. Unlike its CPU time, that does not depend on the machine. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { beforeAll, expect, test } from 'vitest';
import { publicPackages } from '../packages.ts';
import { runProgram } from '../run-program.ts';
import { bundle } from './bundle.ts';
import { COMMANDS, libraryEntries } from './entries.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
let directory = '';

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'zkl-bundle-'));
  writeFileSync(join(directory, 'package.json'), readFileSync(join(ROOT, 'package.json')));
  symlinkSync(join(ROOT, 'node_modules'), join(directory, 'node_modules'), 'junction');
  for (const { path, code } of await bundle([...libraryEntries(publicPackages(ROOT)), ...COMMANDS])) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), code);
  }
  return () => rmSync(directory, { recursive: true });
}, 60_000);

interface Loaded {
  readonly files: readonly string[];
  readonly code: string;
  readonly largeBuiltins: readonly string[];
}

/** Runs a file of the package. V8's coverage report lists every script that was evaluated. */
async function loadedBy(file: string, ...args: string[]): Promise<Loaded> {
  const reports = mkdtempSync(join(directory, 'coverage-'));
  const env = { ...process.env, NODE_OPTIONS: '', NODE_V8_COVERAGE: reports, NODE_DISABLE_COMPILE_CACHE: '1' };
  await runProgram(process.execPath, [`dist/esm/${file}`, ...args], { cwd: directory, env });
  const report = readFileSync(join(reports, readdirSync(reports)[0]!), 'utf8');
  const urls = (JSON.parse(report) as { result: { url: string }[] }).result.map(({ url }) => url);
  const files = urls.filter((url) => url.startsWith('file:'));
  return {
    files,
    code: files.map((url) => readFileSync(new URL(url), 'utf8')).join(''),
    largeBuiltins: urls.filter((url) => /^node:(?:crypto|tls|http|https|http2)$/.test(url)),
  };
}

test('importing the client loads few files, and neither TLS nor HTTP', async () => {
  const { files, code, largeBuiltins } = await loadedBy('index.js');
  expect(files.length).toBeLessThanOrEqual(11);
  expect(code.length).toBeLessThanOrEqual(1_050_000);
  expect(largeBuiltins).toEqual([]);
});

test('a command loads only the packages that every command needs', async () => {
  const { files, code, largeBuiltins } = await loadedBy('bin/zkl.js', '--version');
  const packages = files.flatMap((url) => /node_modules\/([^/]+)/.exec(url)?.[1] ?? []);
  expect(new Set(packages)).toEqual(new Set(['commander']));
  expect(files.length).toBeLessThanOrEqual(55);
  expect(code.length).toBeLessThanOrEqual(2_000_000);
  expect(largeBuiltins).toEqual(['node:crypto']);
});

test.each(['internal/signals.js', 'internal/jobs.js'])('%s does not load the client', async (file) => {
  expect((await loadedBy(file)).code.length).toBeLessThanOrEqual(200_000);
});

test.each([
  ['createClient', 86_000],
  ['createClient, withLock', 98_000],
  ['isZklError', 1200],
])('a browser bundle of %s leaves out the rest of the client', async (names, bytesMax) => {
  const { outputFiles } = await build({
    stdin: { contents: `export { ${names} } from './dist/esm/web.js';`, resolveDir: directory },
    bundle: true,
    minify: true,
    format: 'esm',
    write: false,
    logLevel: 'error',
  });
  expect(gzipSync(outputFiles[0]!.contents).byteLength).toBeLessThanOrEqual(bytesMax);
});
