// A scheduled job copies new rows to a file, registers it for loading, and advances a watermark.
// Bug: the last two steps run in parallel. If only the watermark is stored, the rows never load.
// Fix: advance the watermark after the file is registered. Loading is idempotent.
// Adapted from https://github.com/edkreuk/FMD_FRAMEWORK/issues/258
import type { Scenario, SimulatedProcess, Remote } from '@zkl/testing/simulation';
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { schedule } from '@zkl/client-sdk';

class Database {
  watermark = 0;
  readonly source: number[] = [];
  readonly files = new Map<string, number[]>();
  readonly registered: string[] = [];
  readonly warehouse = new Set<number>();
  readonly health = new Map<string, number>();
  heartbeat(name: string): void {
    this.health.set(name, Date.now());
  }
  insertSale(): void {
    this.source.push(this.source.length + 1);
  }
  readWatermark(): number {
    return this.watermark;
  }
  rowsAfter(id: number): number[] {
    return this.source.slice(id);
  }
  writeFile(file: string, rows: number[]): void {
    this.files.set(file, rows);
  }
  registerFile(file: string): void {
    this.registered.push(file);
  }
  advanceWatermark(id: number): void {
    this.watermark = Math.max(this.watermark, id);
  }
  loadRegistered(): void {
    for (const file of this.registered.splice(0)) {
      for (const id of this.files.get(file) ?? []) this.warehouse.add(id);
    }
  }
}

async function serve(p: SimulatedProcess, db: Remote<Database>, isFixed: boolean, onError: (error: unknown) => void) {
  const client = p.client();
  p.signal.addEventListener('abort', () => void client.close().catch(onError));
  setInterval(() => void db.heartbeat(p.name).catch(onError), 5_000).unref();
  schedule(client, 'export-sales', { cron: '*/10 * * * * *' }, async () => {
    const from = await db.readWatermark();
    const rows = await db.rowsAfter(from);
    const to = rows.at(-1);
    if (to === undefined) return;
    const file = `sales-${from}-${to}`;
    await db.writeFile(file, rows);
    if (isFixed) {
      await db.registerFile(file);
      await db.advanceWatermark(to);
    } else {
      await Promise.all([db.registerFile(file), db.advanceWatermark(to)]);
    }
  });
  while (!p.signal.aborted) {
    await db.insertSale().catch(onError);
    await db.loadRegistered().catch(onError);
    await sleep(2_000);
  }
  await client.close().catch(onError);
}

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const db = new Database();
    const onError = (error: unknown) => sim.log(String(error));
    for (const name of ['a', 'b']) sim.process(name, (p) => serve(p, p.remote(db), isFixed, onError));
    await sim.faults(60_000);

    const sales = [...db.source];
    await sim.sleep(45_000);
    for (const id of sales) assert.ok(db.warehouse.has(id), `sale ${id} was never loaded`);
    assert.ok(db.warehouse.size > sales.length, 'no new sales were loaded after the faults');
  };
}
