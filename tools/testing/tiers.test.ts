import { expect, it } from 'vitest';
import { projectOf, runsIn, tierOf } from './tiers.js';

it.each([
  ['packages/new/src/new.test.ts', 'quick'],
  ['packages/simulator/src/core/simulation.test.ts', 'quick'],
  ['tests/server/new.test.ts', 'quick'],
  ['packages/simulator/src/node/simulation.ci.test.ts', 'ci'],
  ['tests/new/new.test.ts', 'ci'],
  ['tests/server-cases/new.test.ts', 'ci'],
  ['tests/upgrade/upgrade.test.ts', 'ci'],
  ['tests/cli/undo/undo.nightly.test.ts', 'nightly'],
  ['tests/cli/manual/examples.release.test.ts', 'release'],
])('%s runs in the tier %s', (path, tier) => {
  expect(tierOf(path)).toBe(tier);
});

it.each([
  ['tests/sdk/contract/busy-client.test.ts', ['quick+slow']],
  ['tests/sdk/contract/contract.test.ts', ['quick', 'quick+slow', 'nightly']],
  ['packages/wire/src/encoding/utf8.test.ts', ['quick', 'quick+slow', 'nightly']],
  ['packages/consensus/src/memory/memory-log-store.test.ts', ['quick+slow', 'nightly']],
  ['tests/upgrade/upgrade.test.ts', ['ci']],
  ['tests/cli/undo/undo.nightly.test.ts', ['nightly']],
  ['tests/cli/manual/examples.release.test.ts', ['release']],
])('%s is loaded in the modes %j', (path, modes) => {
  expect(['quick', 'quick+slow', 'ci', 'nightly', 'release'].filter((mode) => runsIn(mode, path))).toEqual(modes);
});

it.each([
  ['tools/testing/tiers.test.ts', 'unit'],
  ['tests/cli/manual/examples.release.test.ts', 'integration'],
  ['packages/simulator/src/world/simulation.ci.test.ts', 'planted'],
  ['packages/client-sdk/src/engine/stream/retry-pause.test.ts', 'sources'],
  ['packages/client-sdk/src/client/typed-znode/update-znode.test.ts', 'timers'],
])('%s belongs to the project %s', (path, project) => {
  expect(projectOf(path)).toBe(project);
});
