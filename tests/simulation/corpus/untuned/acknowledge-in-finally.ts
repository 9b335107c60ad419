// A shop queues its orders, and workers store a receipt for each.
// Bug: the worker acknowledges in a finally block, so an item whose work failed is lost.
// Fix: acknowledge only after success. Storing a receipt is idempotent, so redelivery is safe.
// Adapted from https://github.com/rabbitmq/rabbitmq-tutorials/issues/254
import type { Scenario, SimulatedProcess, Remote } from '@zkl/testing/simulation';
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { enqueue, Queue } from '@zkl/client-sdk';

class Database {
  readonly accepted = new Set<string>();
  readonly receipts = new Set<string>();
  readonly health = new Map<string, number>();
  heartbeat(name: string): void {
    this.health.set(name, Date.now());
  }
  acceptOrder(id: string): void {
    this.accepted.add(id);
  }
  storeReceipt(id: string): void {
    this.receipts.add(id);
  }
}

async function consume(queue: Queue, db: Remote<Database>, isFixed: boolean): Promise<void> {
  const item = await queue.take();
  try {
    await sleep(200); // renders the receipt
    await db.storeReceipt(item.text());
    if (isFixed) await item.acknowledge();
  } finally {
    await (isFixed ? item.release() : item.acknowledge());
  }
}

async function serve(p: SimulatedProcess, db: Remote<Database>, isFixed: boolean, onError: (error: unknown) => void) {
  const client = p.client();
  p.signal.addEventListener('abort', () => void client.close().catch(onError));
  setInterval(() => void db.heartbeat(p.name).catch(onError), 5_000).unref();
  while (!p.signal.aborted) {
    const session = await client.session().catch(onError);
    if (session) {
      try {
        const queue = new Queue(session, '/receipts');
        while (!p.signal.aborted) await consume(queue, db, isFixed);
      } catch (error) {
        onError(error);
      }
      await session.close().catch(onError);
    }
    await sleep(1_000);
  }
}

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const db = new Database();
    const onError = (error: unknown) => sim.log(String(error));
    sim.process('shop', async (p) => {
      const client = p.client();
      const orders = p.remote(db);
      while (!p.signal.aborted) {
        const id = crypto.randomUUID();
        await enqueue(client, '/receipts', id)
          .then(() => orders.acceptOrder(id))
          .catch(onError);
        await sleep(3_000);
      }
    });
    for (const name of ['a', 'b']) sim.process(name, (p) => serve(p, p.remote(db), isFixed, onError));
    await sim.faults(60_000);

    const accepted = [...db.accepted];
    const before = db.receipts.size;
    await sim.sleep(40_000);
    for (const id of accepted) assert.ok(db.receipts.has(id), `order ${id} has no receipt`);
    assert.ok(db.receipts.size > before, 'no receipts after the faults');
  };
}
