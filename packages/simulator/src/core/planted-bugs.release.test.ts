import { expect, it } from 'vitest';
import { runSeed as runInLab } from '../core-entry.ts';
import { testPlantedBugs } from '../testing/simulation-level-suite.ts';
import { CORE_LEVEL, runMany } from './simulation-level.ts';

testPlantedBugs(CORE_LEVEL);

it('a loss that is only possible ends a run of the simulator, but not one of the lab or the course', () => {
  const options = { members: false, plantedBugs: new Set(['unsynced-acks-count']) };
  const { seed, failure } = runMany({ ...options, from: 1, seeds: 300 }).failures[0]!;
  expect(failure?.message).toMatch(/^electable-has-commits/);
  expect(runInLab(seed, options).failure).toBeUndefined();
});
