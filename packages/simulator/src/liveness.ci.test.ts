import { expect, it } from 'vitest';
import { CORE_LEVEL } from './core/simulation-level.ts';
import { WORLD_LEVEL } from './world/simulation-level.ts';
import type { LevelName } from './shared/simulation-level.ts';
import { describeAgain } from './shared/report.ts';
import { runMany, type Totals } from './shared/run-many.ts';
import { runSeed } from './shared/run-seed.ts';
import { PERMANENT_FAULTS, SCENES } from './shared/liveness/settings.ts';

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
