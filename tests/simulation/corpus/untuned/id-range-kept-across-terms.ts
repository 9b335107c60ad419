// A leader gives increasing ids to events, from a range that it reserves and keeps in memory.
// Bug: the range outlives the term, so a re-elected leader issues ids below those of its successor.
// Fix: discard the range at the start of each term.
// Adapted from https://github.com/tikv/pd/issues/3303
import type { Scenario, SimulatedProcess, Remote } from '@zkl/testing/simulation';
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { leaderTerms } from '@zkl/client-sdk';

class Database {
  token = 0n;
  reserved = 0;
  lastId = 0;
  numbered = 0;
  readonly startedAtMs = Date.now();
  readonly health = new Map<string, number>();
  heartbeat(name: string): void {
    this.health.set(name, Date.now());
  }
  fence(token: bigint): void {
    if (token < this.token) throw new Error('stale token');
    this.token = token;
  }
  countPending(): number {
    return Math.floor((Date.now() - this.startedAtMs) / 1_000) - this.numbered;
  }
  reserve(count: number, token: bigint): { next: number; last: number } {
    this.fence(token);
    const next = this.reserved + 1;
    this.reserved += count;
    return { next, last: this.reserved };
  }
  numberNextEvent(id: number, token: bigint): void {
    this.fence(token);
    assert.ok(id > this.lastId, `id ${id} was issued after ${this.lastId}`);
    this.lastId = id;
    this.numbered += 1;
  }
}

async function serve(p: SimulatedProcess, db: Remote<Database>, isFixed: boolean, onError: (error: unknown) => void) {
  const client = p.client();
  p.signal.addEventListener('abort', () => void client.close().catch(onError));
  setInterval(() => void db.heartbeat(p.name).catch(onError), 5_000).unref();
  let range: { next: number; last: number } | undefined;
  for await (const { signal, token } of leaderTerms(client, '/leaders/sequencer')) {
    if (isFixed) range = undefined;
    while (!signal.aborted) {
      try {
        for (let left = await db.countPending(); left > 0 && !signal.aborted; left -= 1) {
          if (!range || range.next > range.last) range = await db.reserve(100, token);
          // A failed write may have taken effect, so its id is never reused.
          await db.numberNextEvent(range.next++, token);
        }
      } catch (error) {
        onError(error);
      }
      await sleep(1_000);
    }
  }
}

export function scenario(isFixed: boolean): Scenario {
  return async (sim) => {
    const db = new Database();
    const onError = (error: unknown) => sim.log(String(error));
    for (const name of ['a', 'b']) sim.process(name, (p) => serve(p, p.remote(db), isFixed, onError));
    await sim.faults(60_000);

    const before = db.numbered;
    await sim.sleep(30_000);
    assert.ok(db.numbered > before, 'no ids after the faults');
  };
}
