// The leader stores events, and now and then registers a snapshot file, each in an SQL
// transaction. Bug: it deletes the file after any error, although the COMMIT may have succeeded.
// Kind of bug: https://github.com/apache/iceberg/issues/2317
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { Scenario } from '@zkl/testing/simulation';
import { expectFault } from '../../support.ts';
import { startService, whileLeading } from '../service.ts';

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const [files, registered] = [new Set<string>(), new Set<string>()];
    startService(sim, (p) => {
      let pending: string[] = [];
      const db = p.remote({
        query(text: string, values: string[] = []) {
          if (text === 'BEGIN') pending = [];
          if (text.includes('snapshots')) pending.push(...values);
          if (text === 'COMMIT') for (const file of pending) registered.add(file);
        },
      });
      const bucket = p.remote({
        put: (file: string) => void files.add(file),
        remove: (file: string) => files.delete(file),
      });
      const insert = async (table: string, value: string): Promise<void> => {
        await db.query('BEGIN');
        await db.query(`INSERT INTO ${table} VALUES ($1)`, [value]);
        await db.query('COMMIT');
      };
      let events = 0;
      return whileLeading(p, async () => {
        await insert('events', randomUUID());
        if (++events % 15 !== 0) return;
        const file = randomUUID();
        await bucket.put(file);
        await insert('snapshots', file).catch(isFixed ? expectFault : () => bucket.remove(file));
      });
    });
    await sim.faults(60_000);
    for (const file of registered) assert.ok(files.has(file), 'a snapshot has no file');
  };
}
