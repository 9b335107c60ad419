import { simulate, type Scenario } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';
import { ADAPTERS } from './adapters.ts';
import { blockOf, save } from './load-program.ts';
import { BUSY_PROGRAMS, PROGRAMS } from './programs.ts';
import { RECIPES } from './recipes.ts';
import { simulateFor } from './new-seeds.ts';

const SCENARIOS = Object.entries({ ...RECIPES, ...ADAPTERS, ...PROGRAMS, ...BUSY_PROGRAMS });
/** All tests together take 6 minutes. */
const MINUTES = 6 / (SCENARIOS.length + 1);
const options = { seeds: 3, ioTimeoutMs: 240_000 };
const timeout = 450_000;

test.each(SCENARIOS)('%s survives faults', (_, scenario) => simulateFor(MINUTES, scenario, options));

test('a lock survives faults with three servers', () =>
  simulateFor(MINUTES, RECIPES['Lock']!, { ...options, servers: 3 }));

test(
  'the example of docs/testing-your-app.md fails as that page shows, without its marked line',
  { timeout },
  async () => {
    const [service, suite] = ['// invoices.mjs', '// invoices.test.mjs'].map((name) =>
      blockOf('docs/testing-your-app.md', name),
    );
    const broken = suite!.replace(/.*delete this line.*/, '').replace(/^test\([^]*/m, 'export { scenario };');
    const file = save({ 'suite.ts': broken, 'invoices.mjs': service! });
    const { scenario } = (await import(file)) as { scenario: Scenario };
    await expect(simulate(scenario, { seeds: 100 })).rejects.toThrow(/: invoice \d+ was issued twice\n[^]*ZKL_SEED=/);
  },
);
