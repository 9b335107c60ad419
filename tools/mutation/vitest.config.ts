/**
 * Runs the tests in Stryker's sandbox. Each mutant starts a new worker, which would spend most of
 * its time loading modules, so each test file is bundled once with the sources that it uses.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, type Plugin as EsbuildPlugin } from 'esbuild';
import { defineConfig, type Plugin } from 'vitest/config';

const ROOT = join(import.meta.dirname, '../..');
const SANDBOX = process.cwd();
/** Our packages, and the ES modules with many files. Node.js loads the others. */
const BUNDLED_PACKAGES = /^(?:@zkl|@bufbuild|@connectrpc|zod)(?:\/|$)/;

/** Resolves imports in the repository, and reads a file from the sandbox if it has a copy there. */
const mutatedSources: EsbuildPlugin = {
  name: 'mutated-sources',
  setup(building) {
    building.onResolve({ filter: /^[^./]/ }, ({ path, kind }) => {
      if (kind === 'entry-point' || BUNDLED_PACKAGES.test(path)) return undefined;
      return { path, external: true, sideEffects: path === 'reflect-metadata' };
    });
    building.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const copy = join(SANDBOX, relative(ROOT, path));
      const source = readFileSync(existsSync(copy) ? copy : path, 'utf8');
      return { loader: 'ts', contents: source.replaceAll('import.meta.url', JSON.stringify(pathToFileURL(path))) };
    });
  },
};

const bundledTests: Plugin = {
  name: 'zkl-bundled-tests',
  enforce: 'pre',
  async load(path) {
    if (!path.endsWith('.test.ts')) return undefined;
    const outfile = `${path}.bundle.mjs`;
    // Stryker restarts Vitest after a timeout, and the repository may have been edited since.
    if (!existsSync(outfile)) {
      await build({
        entryPoints: [join(ROOT, relative(SANDBOX, path))],
        outfile,
        bundle: true,
        format: 'esm',
        platform: 'node',
        target: 'node20',
        conditions: ['@zkl/source'],
        plugins: [mutatedSources],
      });
    }
    return `import ${JSON.stringify(outfile)};`;
  },
};

export default defineConfig({
  root: SANDBOX,
  plugins: [bundledTests],
  test: {
    include: ['**/*.test.ts'],
    isolate: false,
    server: { deps: { external: [/\.bundle\.mjs$/] } },
    setupFiles: [join(ROOT, 'tools/test-clock.ts')],
    strictTags: false,
    // Planted bugs replace source text, which Stryker has rewritten.
    tags: [{ name: 'planted-bug', skip: true }],
    provide: { isShortRun: true },
    reporters: [{}],
    testTimeout: 10_000,
  },
});
