import { expect, it } from 'vitest';
import { hasCiModuleTag, projectOf, tierOf } from './tiers.js';

it.each([
  ['packages/new/src/new.test.ts', 'quick'],
  ['packages/simulator/src/core/simulation.test.ts', 'quick'],
  ['tests/server/new.test.ts', 'quick'],
  ['packages/simulator/src/node/simulation.ci.test.ts', 'ci'],
  ['tests/new/new.test.ts', 'ci'],
  ['tests/server-cases/new.test.ts', 'ci'],
  ['tests/upgrade/upgrade.test.ts', 'ci'],
  ['tests/cli/examples.nightly.test.ts', 'nightly'],
])('%s runs in the tier %s', (path, tier) => {
  expect(tierOf(path)).toBe(tier);
});

it.each([
  ['tests/sdk/contract/busy-client.test.ts', true],
  ['tests/sdk/contract/contract.test.ts', false],
  ['packages/client-sdk/src/client/client.test.ts', false],
])('npm test leaves out all of %s: %s', (path, isLeftOut) => {
  expect(hasCiModuleTag(path)).toBe(isLeftOut);
});

it.each([
  ['tools/testing/tiers.test.ts', 'unit'],
  ['tests/cli/examples.nightly.test.ts', 'integration'],
  ['packages/simulator/src/world/simulation.test.ts', 'planted'],
  ['packages/client-sdk/src/engine/stream/retry-pause.test.ts', 'sources'],
  ['packages/client-sdk/src/client/typed-znode/update-znode.test.ts', 'timers'],
])('%s belongs to the project %s', (path, project) => {
  expect(projectOf(path)).toBe(project);
});
