import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { findTestFiles, projectOf, runsIn, tierOf } from './tiers.ts';

it.each([
  ['packages/new/src/new.test.ts', 'quick', ['quick', 'quick+slow', 'quick+ci', 'nightly']],
  ['tests/new/new.test.ts', 'quick', ['quick', 'quick+slow', 'quick+ci', 'nightly']],
  ['tests/new/new.ci.test.ts', 'ci', ['quick+ci', 'ci', 'nightly']],
  ['tests/new/new.nightly.test.ts', 'nightly', ['nightly']],
  ['tests/new/new.release.test.ts', 'release', ['release']],
])('%s is in the tier %s, and is loaded in the modes %j', (path, tier, modes) => {
  expect(tierOf(path)).toBe(tier);
  const all = ['quick', 'quick+slow', 'quick+ci', 'ci', 'nightly', 'release'];
  expect(all.filter((mode) => runsIn(mode, path))).toEqual(modes);
});

// Vitest ignores a name that matches no file.
it('portable-tests.txt lists only files of the ci tier', () => {
  const listed = readFileSync(new URL('portable-tests.txt', import.meta.url), 'utf8')
    .trim()
    .split('\n');
  const ciFiles = findTestFiles().filter((path) => tierOf(path) === 'ci');
  expect(listed.filter((path) => !ciFiles.includes(path))).toEqual([]);
});

it.each([
  ['tools/testing/tiers.test.ts', 'unit'],
  ['tests/cli/manual/examples.release.test.ts', 'integration'],
  ['packages/simulator/src/world/simulation.ci.test.ts', 'planted'],
  ['packages/client-sdk/src/engine/stream/retry-pause.ci.test.ts', 'sources'],
  ['packages/client-sdk/src/client/typed-znode/update-znode.test.ts', 'timers'],
])('%s belongs to the project %s', (path, project) => {
  expect(projectOf(path)).toBe(project);
});
