import { test } from 'vitest';
import { ADAPTERS } from './adapters.ts';
import { simulateNewSeeds } from './new-seeds.ts';
import { PROGRAMS } from './programs.ts';
import { RECIPES } from './recipes.ts';

const scenarios = Object.entries({ ...RECIPES, ...ADAPTERS, ...PROGRAMS });

// Each scenario gets another seed, so that together they meet every kind of fault.
test.each(scenarios.map(([name, scenario], at) => [name, at, scenario] as const))(
  '%s survives the faults of one seed',
  async (_, at, scenario) => {
    await simulateNewSeeds(scenario, { seeds: 1, ioTimeoutMs: 240_000 }, at);
  },
);
