/**
 * Runs the contract tests of all tiers on each shipped build, because a bundler or the conversion
 * to CommonJS can change what code does. After `npm run build` and `npm run prepack`, run
 * `npx vitest run --config tools/shipped/vitest.config.ts`. `--project single-cjs` selects a build.
 */
import { join } from 'node:path';
import { defineConfig, type Plugin, type TestProjectInlineConfiguration } from 'vitest/config';
import { QuietReporter, SummaryReporter } from '../testing/reporter.ts';
import { PLATFORM_TAGS } from '../testing/tiers.ts';
import { BUILDS, builtFile, ROOT, type Build } from './builds.ts';

const REPLACED_IN_TESTS = new Map([
  ['@zkl/dev-tools/fresh-program', 'tools/shipped/fresh-program.ts'],
  // The tests in virtual time need its unexported scheduler. Its clients and servers are built.
  ['@zkl/testing/simulation', 'packages/testing/src/simulation/index.ts'],
]);
const SOURCE = /\/packages\/[^/]+\/src\//;
/** The sources that the tests use as tools, and do not test. */
const HELPER =
  /\/(?:dev-tools\/src|testing\/src\/simulation)\/|\/(?:with-resolvers|internals-of|own-znode|lease-znodes|virtual-time\/random)\.ts$/;

function builtPackages(build: Build): Plugin {
  return {
    name: 'built packages',
    enforce: 'pre',
    async resolveId(specifier, importer = '') {
      if (!join(importer).startsWith(join(ROOT, 'tests'))) return builtFile(build, specifier);
      const replacement = REPLACED_IN_TESTS.get(specifier);
      if (replacement !== undefined) return join(ROOT, replacement);
      const file = builtFile(build, specifier) ?? (await this.resolve(specifier, importer))?.id;
      if (file !== undefined && SOURCE.test(file) && !HELPER.test(file)) {
        throw new Error(`${importer} would test ${file} instead of the build: import its package by name`);
      }
      return file;
    },
  };
}

const project = (build: Build): TestProjectInlineConfiguration => ({
  root: ROOT,
  plugins: [builtPackages(build)],
  test: {
    name: build,
    include: ['tests/sdk/contract/**/*.test.ts'],
    // It compares the table with the source files.
    exclude: ['**/complete.*'],
    env: { SHIPPED_BUILD: build },
    // Node.js must load the built files itself, without Vite's transforms.
    server: { deps: { external: [/\/dist\//] } },
    execArgv: ['--disable-warning=ZklWarning'],
    setupFiles: ['tools/testing/clock.ts'],
    tags: PLATFORM_TAGS.filter(({ skip }) => skip),
    strictTags: false,
    unstubEnvs: true,
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000 } },
  },
});

export default defineConfig({
  root: ROOT,
  test: {
    maxWorkers: 2,
    projects: BUILDS.map(project),
    reporters: [new QuietReporter(), 'json', new SummaryReporter()],
    outputFile: { json: 'reports/vitest-shipped.json' },
  },
});
