import { expect, it } from 'vitest';
import { CORE_LEVEL } from './core/simulation-level.js';
import { WORLD_LEVEL } from './world/simulation-level.js';
import type { LevelName } from './shared/simulation-level.js';
import { describeAgain } from './shared/report.js';
import { runMany, type Totals } from './shared/run-many.js';
import { runSeed } from './shared/run-seed.js';
import { PERMANENT_FAULTS, SCENES } from './shared/liveness/settings.js';

const MODE = { liveness: true };

function failuresOf(level: LevelName, { failures }: Totals<unknown>): string[] {
  return failures.map(({ seed, failure }) => `${failure?.message ?? ''}; again: ${describeAgain(level, seed, MODE)}`);
}

// Fixed seeds, because they must reach every case. `fresh-seeds.nightly.test.ts` tries new ones.
it('a healthy majority of cores serves despite every kind of permanent fault', async () => {
  const totals = await runMany(CORE_LEVEL, { ...MODE, from: 1, seeds: 200 });
  expect(failuresOf('core', totals)).toEqual([]);
  expect([...PERMANENT_FAULTS, 'allDisksSlow'].filter((kind) => !totals.counts.has(`permanent ${kind}`))).toEqual([]);
  expect(SCENES.filter((scene) => !totals.counts.has(`scene ${scene}`))).toEqual([]);
});

it('a crashing server with the longest log does not keep deposing leaders that have slow disks', async () => {
  expect((await runSeed(CORE_LEVEL, 13_276, MODE)).failure).toBeUndefined();
});

it('the liveness mode gives the same trace for the same seed', async () => {
  const hashes = async (): Promise<string[]> => [
    (await runSeed(CORE_LEVEL, 1, MODE)).traceHash,
    (await runSeed(WORLD_LEVEL, 1, MODE)).traceHash,
  ];
  expect(await hashes()).toEqual(await hashes());
});
