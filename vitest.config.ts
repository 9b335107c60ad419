/** `--mode quick`, `ci` or `nightly` selects one tier of tests. Without it, all tests can run. */
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { plantedBugs } from './packages/consensus/src/testing/planted/vite-plugin.mjs';
import { BUNDLED_FILES, bundledPackages } from './tools/test-bundle.js';
import { QuietReporter, SummaryReporter } from './tools/test-reporter.js';
import { findTestFiles, PLATFORM_TAGS, projectOf, tierOf, TIERS, type Project } from './tools/test-tiers.js';

/** Tests run on the sources: this condition comes first in the `exports` of every package. */
const conditions = ['@zkl/source'];

const shared = {
  resolve: { conditions },
  ssr: { resolve: { conditions } },
};

declare module 'vitest' {
  interface ProvidedContext {
    /** True in `npm test`: a sweep or a property test then takes a smaller sample. */
    isShortRun: boolean;
  }
}

export default defineConfig(({ mode }) => {
  const tier = TIERS.find((name) => name === mode);
  // `.ci/run` sets the variable, so that its `npm test` also runs the variants and full samples.
  const isShortRun = tier === 'quick' && process.env['ALL_VARIANTS'] !== '1';
  const files = findTestFiles()
    .filter((path) => tier === undefined || tierOf(path) === tier)
    .map((path) => ({ path, project: projectOf(path) }));

  // Single files, watch mode and coverage use the sources, which need no build.
  const usesBundle = tier !== undefined && !process.argv.includes('--coverage');
  const bundle = bundledPackages();

  // `skip: false` in one tag of a test would override `skip: true` in another.
  const skipping = [{ name: 'variant', skip: isShortRun }, ...PLATFORM_TAGS];
  const tags = [
    { name: 'stepped-clock' },
    { name: 'optional' },
    ...skipping.map((tag) => (tag.skip ? tag : { name: tag.name })),
  ];

  const project = (name: Project) => ({
    ...shared,
    plugins: [usesBundle && name !== 'sources' ? bundle : plantedBugs],
    test: {
      name,
      include: files.filter((file) => file.project === name).map(({ path }) => path),
      isolate: name === 'isolated' || name === 'sources',
      execArgv: [
        // Many tests cut clients off on purpose, and each of those clients would print a warning.
        '--disable-warning=ZKL_STILL_WAITING',
        // A larger young generation saves CPU time, but would disturb the tests of the heap's size.
        ...(name === 'isolated' ? [] : ['--max-semi-space-size=64']),
      ],
      globalSetup: name === 'unit' || name === 'sources' ? [] : ['tests/build/programs.ts'],
      server: { deps: { external: [BUNDLED_FILES] } },
      setupFiles: ['tools/test-clock.ts'],
      tags,
      provide: { isShortRun },
      unstubEnvs: true,
      // These limits only catch tests that hang. A busy machine must not reach them.
      testTimeout: 300_000,
      hookTimeout: 300_000,
      expect: { poll: { timeout: 60_000 } },
    },
  });

  return {
    ...shared,
    test: {
      // More workers than two cores, because many tests wait for elections and timeouts. Nightly
      // tests keep several servers busy each, which lose their leader if they lack CPU time.
      maxWorkers: Math.max(tier === 'nightly' ? 2 : 4, availableParallelism()),
      // Projects start in alphabetical order, so the short unit tests fill the end of the run.
      projects: [project('integration'), project('isolated'), project('sources'), project('unit')],
      reporters: [tier === undefined ? 'default' : new QuietReporter(), 'json', new SummaryReporter()],
      outputFile: { json: `reports/vitest${tier === undefined || tier === 'quick' ? '' : `-${tier}`}.json` },
      coverage: {
        include: ['packages/*/src/**/*.ts'],
        exclude: ['packages/protocol/src/gen/**', '**/*.test.ts'],
      },
    },
  };
});
