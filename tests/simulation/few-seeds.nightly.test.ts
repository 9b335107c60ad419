import { test } from 'vitest';
import { ADAPTERS } from './adapters.js';
import { simulateNewSeeds } from './new-seeds.js';
import { PROGRAMS } from './programs.js';
import { RECIPES } from './recipes.js';

const scenarios = Object.entries({ ...RECIPES, ...ADAPTERS, ...PROGRAMS });

// Each scenario gets another seed, so that together they meet every kind of fault.
test.each(scenarios.map(([name, scenario], at) => [name, at, scenario] as const))(
  '%s survives the faults of one seed',
  async (_, at, scenario) => {
    await simulateNewSeeds(scenario, { seeds: 1, ioTimeoutMs: 240_000 }, at);
  },
);
