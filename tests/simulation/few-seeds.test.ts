import { simulate } from '@zkl/testing/simulation';
import { test } from 'vitest';
import { ADAPTERS } from './adapters.js';
import { PROGRAMS } from './programs.js';
import { RECIPES } from './recipes.js';

const scenarios = Object.entries({ ...RECIPES, ...ADAPTERS, ...PROGRAMS });

// Each scenario gets another seed, so that together they meet every kind of fault.
test.each(scenarios.map(([name, scenario], at) => [name, at + 1, scenario] as const))(
  '%s survives seed %i',
  async (_, seed, scenario) => {
    await simulate(scenario, { seed, ioTimeoutMs: 240_000 });
  },
);
