// A service with 50 statements maintains its tables, each under a lock. Bug: one statement is
// outside the `try` block, so its error leaves the lock held.
// Kind of bug: https://github.com/MetaMask/core/pull/195
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import type { Scenario } from '@zkl/testing/simulation';
import { expectFault, repeat } from '../../support.ts';
import { injectAndRecover, startService } from '../service.ts';

const TABLES = ['users', 'carts', 'orders', 'invoices', 'refunds', 'coupons', 'reviews'];

const statementsOf = (table: string): string[] => [
  `SELECT count(*) FROM ${table}`,
  `UPDATE ${table} SET expired = true WHERE expires < now()`,
  `INSERT INTO ${table}_archive SELECT * FROM ${table} WHERE expired`,
  `DELETE FROM ${table} WHERE expired`,
  `SELECT count(*) FROM ${table}_archive`,
  `DELETE FROM ${table}_archive WHERE keep_until < now()`,
  `UPDATE ${table}_statistics SET maintained = now()`,
];

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    let maintainedMs = 0;
    startService(sim, (p) => {
      const [client, db] = [p.client(), p.remote({ query: (_text: string) => void (maintainedMs = sim.nowMs) })];
      let turn = 0;
      return repeat(p, async () => {
        await using session = await client.session();
        const maintain = async (table: string): Promise<void> => {
          const held = await new Lock(session, '/maintenance').acquire();
          const audit = async () => table === 'refunds' && db.query('INSERT INTO audit VALUES (now())');
          if (!isFixed) await audit();
          try {
            if (isFixed) await audit();
            for (const text of statementsOf(table)) await db.query(text);
          } finally {
            await held.release();
          }
        };
        while (session.state !== 'expired' && !p.signal.aborted) {
          await maintain(TABLES[turn++ % TABLES.length]!).catch(expectFault);
          await sleep(3_000);
        }
      });
    });
    await injectAndRecover(sim);
    assert.ok(sim.nowMs - maintainedMs < 8_000, 'maintenance has stopped');
  };
}
