// A shop initialises its database at start-up, under a lock, and then takes orders.
// Bug: the first table serves as the marker, so an interrupted initialisation is never completed.
// Fix: a dedicated marker, written after the last of the idempotent steps.
// Adapted from https://github.com/cloudfoundry-incubator/kubecf/pull/567
import type { Scenario, SimulatedProcess, Remote } from '@zkl/testing/simulation';
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { withLock } from '@zkl/client-sdk';

const TABLES = ['customers', 'products', 'orders'];

class Database {
  readonly tables = new Map<string, string[]>();
  readonly health = new Map<string, number>();
  heartbeat(name: string): void {
    this.health.set(name, Date.now());
  }
  hasTable(table: string): boolean {
    return this.tables.has(table);
  }
  createIfAbsent(table: string): void {
    if (!this.tables.has(table)) this.tables.set(table, []);
  }
  insert(table: string, row: string): void {
    const rows = this.tables.get(table);
    assert.ok(rows, `the service is running without the table ${table}`);
    rows.push(row);
  }
  count(table: string): number {
    return this.tables.get(table)?.length ?? 0;
  }
}

async function initialise(db: Remote<Database>, isFixed: boolean): Promise<void> {
  if (await db.hasTable(isFixed ? 'init_complete' : 'customers')) return;
  for (const table of TABLES) await db.createIfAbsent(table);
  if (isFixed) await db.createIfAbsent('init_complete');
}

async function serve(p: SimulatedProcess, db: Remote<Database>, isFixed: boolean, onError: (error: unknown) => void) {
  const client = p.client();
  p.signal.addEventListener('abort', () => void client.close().catch(onError));
  setInterval(() => void db.heartbeat(p.name).catch(onError), 5_000).unref();
  let isReady = false;
  while (!p.signal.aborted) {
    try {
      if (!isReady) await withLock(client, '/locks/schema', () => initialise(db, isFixed));
      isReady = true;
      const customer = crypto.randomUUID();
      await db.insert('customers', customer);
      await db.insert('orders', `first order of ${customer}`);
    } catch (error) {
      onError(error);
    }
    await sleep(2_000);
  }
}

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const db = new Database();
    const onError = (error: unknown) => sim.log(String(error));
    for (const name of ['a', 'b', 'c']) sim.process(name, (p) => serve(p, p.remote(db), isFixed, onError));
    await sim.faults(60_000);

    const before = db.count('orders');
    await sim.sleep(30_000);
    assert.ok(db.count('orders') > before, 'no orders after the faults');
  };
}
