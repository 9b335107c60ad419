import { expect, it } from 'vitest';
import { findTestFiles, NIGHTLY_FILES, projectOf, tierOf } from './test-tiers.js';

it.each([
  ['packages/new/src/new.test.ts', 'quick'],
  ['packages/simulator/src/core/simulation.test.ts', 'quick'],
  ['tests/server/new.test.ts', 'quick'],
  ['packages/simulator/src/core/planted-bugs.test.ts', 'ci'],
  ['tests/new/new.test.ts', 'ci'],
  ['tests/server-cases/new.test.ts', 'ci'],
  ['tests/upgrade/upgrade.test.ts', 'ci'],
  ['tests/cli/examples.test.ts', 'nightly'],
])('%s runs in the tier %s', (path, tier) => {
  expect(tierOf(path)).toBe(tier);
});

it('every file that is listed as nightly exists', () => {
  expect(findTestFiles()).toEqual(expect.arrayContaining([...NIGHTLY_FILES]));
});

it.each([
  ['tools/test-tiers.test.ts', 'unit'],
  ['tests/cli/examples.test.ts', 'integration'],
  ['packages/simulator/src/world/simulation.test.ts', 'isolated'],
  ['packages/client-sdk/src/engine/stream/retry-pause.test.ts', 'sources'],
])('%s belongs to the project %s', (path, project) => {
  expect(projectOf(path)).toBe(project);
});
