/** Decides which tests of a checkout use only interfaces that later releases must keep. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { build } from 'esbuild';
import { sourcesOf } from '../../../tools/one-package/entries.js';
import { publicPackages } from '../../../tools/packages.js';

const VALUE_IMPORT = /^(?:import|export) (?!type )([^;']*) from '(.+)'/gm;
const INTERNAL_ENTRY = /^@zkl\/.+\/internal\b/;
const HELPER = /\/src\/testing\//;
/** These use the product from outside. The fuzzer does not: it calls each internal decoder. */
const INTEGRATION_TEST = /^(?:examples|tests(?!\/fuzz\/))\//;

/**
 * Selects the integration tests, and each test of a published package that imports only names which
 * the package exports, also through its helpers.
 *
 * @param tests - Relative to `root`, with forward slashes.
 */
export async function selectPublicTests(root: string, tests: readonly string[]): Promise<string[]> {
  const selected = tests.filter((test) => INTEGRATION_TEST.test(test));
  for (const [folder, manifest] of publicPackages(root)) {
    const entries = [...sourcesOf(new Map([[folder, manifest]]))]
      .filter(([specifier]) => !INTERNAL_ENTRY.test(specifier))
      .map(([, source]) => source);
    const names = await exportedNames(root, entries);
    selected.push(...tests.filter((test) => test.startsWith(`packages/${folder}/`) && importsOnly(names, root, test)));
  }
  return selected;
}

async function exportedNames(root: string, entryPoints: string[]): Promise<Set<string>> {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints,
    outdir: 'unwritten',
    write: false,
    metafile: true,
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    logLevel: 'error',
  });
  return new Set(Object.values(metafile.outputs).flatMap(({ exports }) => exports));
}

function importsOnly(names: ReadonlySet<string>, root: string, test: string): boolean {
  const files = new Set([test]);
  for (const file of files) {
    for (const [, clause = '', specifier = ''] of readFileSync(join(root, file), 'utf8').matchAll(VALUE_IMPORT)) {
      if (INTERNAL_ENTRY.test(specifier)) return false;
      if (!specifier.startsWith('.') || specifier.endsWith('/index.js')) continue;
      const source = posix.join(posix.dirname(file), specifier.replace(/\.js$/, '.ts'));
      if (valueNames(clause).every((name) => names.has(name))) continue;
      if (!HELPER.test(source)) return false;
      files.add(source);
    }
  }
  return true;
}

/** For example, `a` and `b` for `{ a, b as c, type D }`, and `*` for `* as all`. */
function valueNames(clause: string): string[] {
  return clause
    .split(/[{},]/)
    .map((part) => part.trim().replace(/ as .*/, ''))
    .filter((name) => name !== '' && !name.startsWith('type '));
}
