import { roundsWithin } from '@zkl/dev-tools/sample';
import { expect, test } from 'vitest';
import { simulateNewSeeds } from '../new-seeds.ts';
import { findBroken, THIS_SDK } from './scenario.ts';

const SEEDS = 20;

test('the generated programs of new seeds keep every rule', async () => {
  for (const round of roundsWithin(2)) {
    const simulate: typeof simulateNewSeeds = (scenario, options) => simulateNewSeeds(scenario, options, round * SEEDS);
    expect(await findBroken(THIS_SDK, SEEDS, simulate)).toEqual([]);
  }
});
