import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as sdk from '@zkl/client-sdk';
import { simulate, type Scenario } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { openDatabase, postgresBin, type Database } from '../support/postgres.js';
import { ADAPTERS } from './adapters.js';
import { blockOf, compile } from './load-program.js';
import { BUSY_PROGRAMS, PROGRAMS } from './programs.js';
import { RECIPES } from './recipes.js';
import { expectFault, repeat, startAll, survive } from './support.js';

const seeds = Number(process.env['SIMULATION_SEEDS'] ?? 15);
const ioTimeoutMs = 240_000;
const timeout = 30_000 * seeds;
const load = (name: string): object => (name.startsWith('node:') ? process.getBuiltinModule(name)! : sdk);

test.each(Object.entries({ ...RECIPES, ...ADAPTERS, ...PROGRAMS }))(
  '%s survives faults',
  { timeout },
  async (_, scenario) => {
    await simulate(scenario, { seeds, ioTimeoutMs });
  },
);

test.each(Object.entries({ ...BUSY_PROGRAMS }))('%s survives faults', { timeout }, async (_, scenario) => {
  await simulate(scenario, { seeds: Math.ceil(seeds / 5), ioTimeoutMs });
});

test('a lock survives faults with three servers', { timeout }, () =>
  simulate(RECIPES['Lock']!, { seeds: Math.ceil(seeds / 4), servers: 3 }),
);

test(
  'the example of docs/testing-your-app.md fails as the README shows, without its marked line',
  { timeout },
  async () => {
    const [service, suite] = ['// invoices.mjs', '// invoices.test.mjs'].map((name) =>
      blockOf('docs/testing-your-app.md', name),
    );
    const body = suite!.replace(/^(import|test\().*\n|.*delete this line.*\n/gm, '');
    const source = `${service}import { strict as assert } from 'node:assert';\n${body}`;
    const scenario = (await compile(source, 'scenario')(load)) as Scenario;
    await expect(simulate(scenario, { seeds: 100 })).rejects.toThrow(/: invoice \d+ was issued twice\n[^]*ZKL_SEED=/);
  },
);

test('a synchronous endless loop ends the process with an error that names the place', { timeout }, () => {
  const source = `
    import { simulate } from '@zkl/testing/simulation';
    function spin() { for (;;); }
    await simulate(async (sim) => (sim.process('a', spin), sim.faults(5_000)), { ioTimeoutMs: 10_000 });`;
  const flags = ['--conditions=@zkl/source', '--import=tsx', '--input-type=module'];
  const { stderr, status, error } = spawnSync(process.execPath, flags, { input: source, encoding: 'utf8', timeout });
  expect(error).toBeUndefined();
  expect(stderr).toMatch(/is in a loop that never yields at (\S+\.)?spin /);
  expect(status).not.toBe(0);
});

test.skipIf(postgresBin === undefined)('the SQL of docs/locks.md loses no deposit', { timeout }, async () => {
  await using cleanup = new Cleanup();
  const db = await openDatabase(
    cleanup,
    'CREATE TABLE accounts (id int, balance int, token bigint)\nINSERT INTO accounts VALUES (1, 0, 0)\n',
  );
  type Deposit = (client: sdk.Client, db: Database, id: number, amount: number) => Promise<void>;
  const deposit = (await compile(blockOf('docs/locks.md', '// deposit.ts'), 'deposit')(load)) as Deposit;
  const scenario: Scenario = async (sim) => {
    await sim.outside(() => db.query('UPDATE accounts SET balance = 0, token = 0'));
    let deposits = 0;
    const query: Database['query'] = async (text, values) => {
      const result = await db.query(text, values);
      if (text.includes('SET balance') && result.rowCount > 0)
        assert.equal(Number(result.rows[0]!.balance), (deposits += 1), 'a deposit was lost');
      return result;
    };
    const unlessLost = (error: Error): void => void (/^the lock is lost/.test(error.message) || expectFault(error));
    startAll(sim, (p) => {
      const client = p.client();
      return repeat(p, () => deposit(client, p.remote({ query }), 1, 1).catch(unlessLost), 9_000);
    });
    await survive(sim, () => deposits);
  };
  await simulate(scenario, { seeds: Math.ceil(seeds / 5), ioTimeoutMs });
});
