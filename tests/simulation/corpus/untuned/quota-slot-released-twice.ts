// A dispatcher starts workflows while a counter is below the quota, and frees their slots later.
// Bug: a completion that is handled again decrements the counter again, so too many workflows run.
// Fix: the decrement takes the workflow's id as an idempotency key, in the same transaction.
// Adapted from
// https://github.com/aws-solutions-library-samples/accelerated-intelligent-document-processing-on-aws/issues/915
import type { Scenario, SimulatedProcess, Remote } from '@zkl/testing/simulation';
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { withLock } from '@zkl/client-sdk';

const QUOTA = 3;

class Database {
  active = 0;
  started = 0;
  readonly endsAtMs = new Map<number, number>();
  readonly released = new Set<number>();
  readonly health = new Map<string, number>();
  heartbeat(name: string): void {
    this.health.set(name, Date.now());
  }
  startIfBelowQuota(): boolean {
    if (this.active >= QUOTA) return false;
    this.active += 1;
    this.started += 1;
    this.endsAtMs.set(this.started, Date.now() + 4_000 + Math.random() * 6_000);
    const running = this.endsAtMs.size - this.listCompleted().length;
    assert.ok(running <= QUOTA, `${running} workflows run with a quota of ${QUOTA}`);
    return true;
  }
  listCompleted(): number[] {
    return [...this.endsAtMs].filter(([, endMs]) => endMs <= Date.now()).map(([id]) => id);
  }
  releaseSlot(idempotencyKey?: number): void {
    if (idempotencyKey !== undefined) {
      if (this.released.has(idempotencyKey)) return;
      this.released.add(idempotencyKey);
    }
    this.active -= 1;
  }
  archive(id: number): void {
    this.endsAtMs.delete(id);
  }
}

async function serve(p: SimulatedProcess, db: Remote<Database>, isFixed: boolean, onError: (error: unknown) => void) {
  const client = p.client();
  p.signal.addEventListener('abort', () => void client.close().catch(onError));
  setInterval(() => void db.heartbeat(p.name).catch(onError), 5_000).unref();
  while (!p.signal.aborted) {
    await withLock(client, '/locks/dispatcher', async ({ signal }) => {
      for (const id of await db.listCompleted()) {
        signal.throwIfAborted();
        await db.releaseSlot(isFixed ? id : undefined);
        await db.archive(id);
      }
      while (await db.startIfBelowQuota()) signal.throwIfAborted();
    }).catch(onError);
    await sleep(2_000);
  }
}

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const db = new Database();
    const onError = (error: unknown) => sim.log(String(error));
    for (const name of ['a', 'b']) sim.process(name, (p) => serve(p, p.remote(db), isFixed, onError));
    await sim.faults(60_000);

    const before = db.started;
    await sim.sleep(30_000);
    assert.ok(db.started > before, 'no workflow started after the faults');
  };
}
