import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '@zkl/client-sdk';
import { simulate, type Scenario, type Simulation } from '@zkl/testing/simulation';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { openDatabase, postgresBin, type Database } from '../support/postgres.ts';
import { fileOf, modules } from './load-program.ts';
import { expectFault, repeat, startAll, survive } from './support.ts';

const options = { seeds: 3, minimise: false, ioTimeoutMs: 240_000 };
let pool: Database;

const reset = (sim: Simulation) =>
  sim.outside(() => pool.query('TRUNCATE accounts; INSERT INTO accounts VALUES (1, 0, 0), (2, 0, 0)'));
const balances = async (sim: Simulation): Promise<number[]> =>
  (await sim.outside(() => pool.query('SELECT balance FROM accounts ORDER BY id'))).rows.map(({ balance }) =>
    Number(balance),
  );

async function inTransaction(
  db: Database,
  work: (connection: Pick<Database, 'query'>) => Promise<void>,
): Promise<void> {
  const connection = await db.connect();
  try {
    await connection.query('BEGIN');
    await work(connection);
    await connection.query('COMMIT');
  } catch (error) {
    await connection.query('ROLLBACK');
    throw error;
  } finally {
    connection.release();
  }
}

const transfers =
  (locking: string): Scenario =>
  async (sim) => {
    await reset(sim);
    let done = 0;
    startAll(sim, (p) => {
      const db = p.postgres(pool);
      return repeat(p, async () => {
        await inTransaction(db, async (connection) => {
          const { rows } = await connection.query(`SELECT balance FROM accounts WHERE id = 1 ${locking}`);
          await connection.query('UPDATE accounts SET balance = $1 WHERE id = 1', [Number(rows[0]!.balance) - 1]);
          await sleep(2_000);
          await connection.query('UPDATE accounts SET balance = balance + 1 WHERE id = 2');
        });
        done += 1;
      });
    });
    await survive(sim, () => done);
    const [from, to] = await balances(sim);
    assert.equal(from! + to!, 0, 'the sum has changed');
    assert.ok(to! >= done);
  };

describe.skipIf(postgresBin === undefined)('with PostgreSQL', () => {
  beforeAll(async () => {
    const cleanup = new Cleanup();
    pool = await openDatabase(cleanup, 'CREATE TABLE accounts (id int, balance int, token bigint)');
    return () => cleanup[Symbol.asyncDispose]();
  });

  test('transactions wait for row locks, and roll back when their process is killed', async () => {
    const lines: string[] = [];
    await simulate(transfers('FOR UPDATE'), { ...options, onTrace: (trace) => lines.push(...trace) });
    expect(lines.join('\n')).toMatch(/waits for a database lock/);
    expect(lines.join('\n')).toMatch(/(\w) is killed\n(.*\n){0,2}.* rolls back the transaction of \1/);
  });

  test('targeted seeds hit each statement of a transaction', async () => {
    const { sitesNeverHit } = await simulate(transfers('FOR UPDATE'), { ...options, seeds: 1, targetedSeeds: 20 });
    expect(sitesNeverHit).toEqual([]);
  });

  test('transactions interleave, so a read without a lock loses updates', async () => {
    await expect(simulate(transfers(''), options)).rejects.toThrow(/^Seed 1 .* the sum has changed/);
  });

  test.each([
    ['', '40P01'],
    ['NOWAIT', '55P03'],
  ])('one of two opposite transactions fails: %s %s', async (mode, code) => {
    await simulate(async (sim) => {
      await reset(sim);
      const outcomes: string[] = [];
      for (const first of [1, 2])
        sim.process(`p${first}`, (p) =>
          inTransaction(p.postgres(pool), async (connection) => {
            for (const id of [first, 3 - first])
              await connection
                .query(`SELECT FROM accounts WHERE id = ${id} FOR UPDATE ${mode}`)
                .then(() => sleep(1_000));
          }).then(
            () => outcomes.push('committed'),
            (error: { code: string }) => outcomes.push(error.code),
          ),
        );
      await sim.faults(1_000, ['clockJump']);
      await sim.sleep(3_000);
      assert.deepEqual(outcomes, [code, 'committed']);
    }, options);
  });

  test.each([
    { timeoutMs: 0, served: 25 },
    { timeoutMs: 45_000, served: 20 },
  ])('each process has max connections, and its other callers wait in order: %o', async ({ timeoutMs, served }) => {
    pool.options.connectionTimeoutMillis = timeoutMs;
    onTestFinished(() => void delete pool.options.connectionTimeoutMillis);
    await simulate(async (sim) => {
      const logs = { a: [] as number[], b: [] as number[] };
      const errors: string[] = [];
      for (const [name, log] of Object.entries(logs))
        sim.process(name, (p) => {
          const db = p.postgres(pool);
          const request = async (id: number): Promise<void> => {
            const connection = await db.connect();
            log.push(id);
            await connection.query('SELECT');
            await sleep(30_000);
            connection.release();
          };
          for (let id = 0; id < 25; id += 1) request(id).catch((error: Error) => errors.push(error.message));
        });
      await sim.faults(1_000, ['clockJump']);
      assert.deepEqual([logs.a.length, logs.b.length], [10, 10]);
      // The scenario's own queries do not wait for the processes.
      await balances(sim);
      await sim.sleep(100_000);
      for (const log of Object.values(logs)) assert.deepEqual(log, [...Array(served).keys()]);
      assert.deepEqual(errors, Array(2 * (25 - served)).fill('timeout exceeded when trying to connect'));
    }, options);
    expect(pool.options.max).toBe(10);
  });

  test('the SQL of docs/locks.md loses no deposit', async () => {
    type Deposit = (client: Client, db: Pick<Database, 'query'>, id: number, amount: number) => Promise<void>;
    const file = fileOf('docs/locks.md', '// deposit.ts');
    await simulate(async (sim) => {
      await reset(sim);
      let deposits = 0;
      const query: Database['query'] = async (text, values) => {
        const result = await pool.query(text, values);
        if (text.includes('SET balance') && result.rowCount > 0)
          assert.equal(values![2], (deposits += 1), 'a deposit was lost');
        return result;
      };
      const unlessLost = (error: Error): void => void (/^the lock is lost/.test(error.message) || expectFault(error));
      startAll(sim, async (p) => {
        const [client, { deposit }] = [p.client(), await p.run<{ deposit: Deposit }>(file, { modules })];
        return repeat(p, () => deposit(client, p.remote({ query }), 1, 1).catch(unlessLost), 3_000);
      });
      await survive(sim, () => deposits);
    }, options);
  });
});
