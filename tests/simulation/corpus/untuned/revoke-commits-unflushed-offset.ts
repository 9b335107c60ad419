// Workers share the partitions of a log, and archive its records in batches.
// Bug: at a rebalance, a worker drops its buffer but commits its read position, so the next owner
// skips the buffered records. Fix: commit only the position up to which records are archived.
// Adapted from https://github.com/confluentinc/kafka-connect-hdfs/pull/117
import type { Scenario, SimulatedProcess, Remote } from '@zkl/testing/simulation';
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { withPartitions, type OwnedPartition } from '@zkl/client-sdk';

const PARTITIONS = 4;
const BATCH_SIZE = 5;

class Database {
  readonly startedAtMs = Date.now();
  readonly offsets = new Map<number, number>();
  readonly archived = new Set<string>();
  readonly health = new Map<string, number>();
  heartbeat(name: string): void {
    this.health.set(name, Date.now());
  }
  endOffset(): number {
    return Math.floor((Date.now() - this.startedAtMs) / 1_000);
  }
  poll(partition: number, from: number): string[] {
    return Array.from({ length: this.endOffset() - from }, (_, i) => `${partition}/${from + i}`);
  }
  archive(records: string[]): void {
    for (const record of records) this.archived.add(record);
  }
  committed(partition: number): number {
    return this.offsets.get(partition) ?? 0;
  }
  commit(partition: number, offset: number): void {
    this.offsets.set(partition, Math.max(offset, this.committed(partition)));
  }
}

async function consume({ partition, signal }: OwnedPartition<number>, db: Remote<Database>, isFixed: boolean) {
  let position = await db.committed(partition);
  const buffer: string[] = [];
  while (!signal.aborted) {
    const records = await db.poll(partition, position);
    buffer.push(...records);
    position += records.length;
    if (buffer.length >= BATCH_SIZE) {
      await db.archive(buffer.splice(0));
      await db.commit(partition, position);
    }
    await sleep(1_000);
  }
  await db.commit(partition, isFixed ? position - buffer.length : position);
}

async function serve(p: SimulatedProcess, db: Remote<Database>, isFixed: boolean, onError: (error: unknown) => void) {
  const client = p.client();
  p.signal.addEventListener('abort', () => void client.close().catch(onError));
  setInterval(() => void db.heartbeat(p.name).catch(onError), 5_000).unref();
  try {
    await withPartitions(client, '/archiver', PARTITIONS, (owned) => consume(owned, db, isFixed), { onError });
  } catch (error) {
    if (!p.signal.aborted) throw error;
  }
}

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const db = new Database();
    const onError = (error: unknown) => sim.log(String(error));
    for (const name of ['a', 'b']) sim.process(name, (p) => serve(p, p.remote(db), isFixed, onError));
    await sim.faults(60_000);

    const end = db.endOffset();
    await sim.sleep(40_000);
    for (let partition = 0; partition < PARTITIONS; partition += 1) {
      for (let offset = 0; offset <= end; offset += 1) {
        const record = `${partition}/${offset}`;
        assert.ok(db.archived.has(record), `record ${record} was never archived`);
      }
    }
  };
}
