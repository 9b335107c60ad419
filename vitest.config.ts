/** `--mode quick`, `ci` or `nightly` selects one tier of tests. Without it, all tests can run. */
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { plantedBugs } from './packages/consensus/src/testing/planted/vite-plugin.mjs';
import { SummaryReporter } from './tools/test-reporter.js';
import { findTestFiles, projectOf, tierOf, TIERS, type Project } from './tools/test-tiers.js';

/** Tests run on the sources: this condition comes first in the `exports` of every package. */
const conditions = ['@zkl/source'];

const shared = {
  resolve: { conditions },
  ssr: { resolve: { conditions } },
};

export default defineConfig(({ mode }) => {
  const tier = TIERS.find((name) => name === mode);
  const files = findTestFiles()
    .filter((path) => tier === undefined || tierOf(path) === tier)
    .map((path) => ({ path, project: projectOf(path) }));

  const project = (name: Project) => ({
    ...shared,
    plugins: name === 'integration' ? [] : [plantedBugs],
    test: {
      name,
      include: files.filter((file) => file.project === name).map(({ path }) => path),
      isolate: name === 'isolated',
      globalSetup: name === 'unit' ? [] : ['tests/build/programs.ts'],
      setupFiles: ['tools/test-clock.ts'],
      tags: [{ name: 'stepped-clock' }],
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
      // More workers than two cores, because many tests wait for elections and timeouts.
      maxWorkers: Math.max(4, availableParallelism()),
      // Projects start in alphabetical order, so the short unit tests fill the end of the run.
      projects: [project('integration'), project('isolated'), project('unit')],
      reporters: ['default', 'json', new SummaryReporter()],
      outputFile: { json: `reports/vitest${tier === undefined || tier === 'quick' ? '' : `-${tier}`}.json` },
      coverage: {
        include: ['packages/*/src/**/*.ts'],
        exclude: ['packages/protocol/src/gen/**', '**/*.test.ts'],
      },
    },
  };
});
