import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import type { Block } from '../core/block.ts';
import type { PersistBatch } from '../core/core-io.ts';
import { Persister, releasedBy } from './persister.ts';
import type { LogStore, LogWrite } from './ports.ts';

const eventually = (check: () => void): Promise<void> => vi.waitFor(check, { timeout: 60_000, interval: 1 });

/** A log store whose writes complete only when the test calls `finish`. */
class GatedStore {
  readonly writes: LogWrite[] = [];
  readonly #gates: { resolve: () => void; reject: (error: Error) => void }[] = [];

  write(write: LogWrite): Promise<void> {
    this.writes.push(write);
    return new Promise((resolve, reject) => this.#gates.push({ resolve, reject }));
  }

  finish(error?: Error): void {
    const gate = this.#gates.shift()!;
    if (error === undefined) gate.resolve();
    else gate.reject(error);
  }
}

function batch(number: number, part: Partial<PersistBatch> = {}): PersistBatch {
  const blocks = [{ firstCounter: number, payload: new Uint8Array(8) } as Block];
  return { batch: number, truncateTo: undefined, blocks, hardState: undefined, repaired: false, release: [], ...part };
}

function setUp() {
  const store = new GatedStore();
  const persisted: number[][] = [];
  const full: boolean[] = [];
  const fatal: Error[] = [];
  const persister = new Persister(store as unknown as LogStore, {
    onPersisted: (batches) => persisted.push(batches.map((done) => done.batch)),
    onDiskFull: (isFull) => full.push(isFull),
    onFatal: (error) => fatal.push(error),
  });
  return { store, persisted, full, fatal, persister };
}

const counters = (write: LogWrite | undefined) => write?.blocks.map((block) => block.firstCounter);

describe('Persister', () => {
  it('runs one write at a time, and merges the batches that arrive meanwhile', async () => {
    const { store, persister, persisted } = setUp();
    for (const number of [1, 2, 3]) persister.add(batch(number));
    expect(store.writes.length).toBe(1);
    store.finish();
    await eventually(() => expect(store.writes.length).toBe(2));
    expect(counters(store.writes[1])).toEqual([2, 3]);
    store.finish();
    await eventually(() => expect(persisted).toEqual([[1], [2, 3]]));
  });

  it('splits a large backlog into several writes, and reports each one', async () => {
    const { store, persister, persisted } = setUp();
    const large = (number: number): PersistBatch =>
      batch(number, { blocks: [{ firstCounter: number, payload: new Uint8Array(1_500_000) } as Block] });
    for (const number of [1, 2, 3, 4, 5]) persister.add(large(number));
    for (const expected of [[1], [2, 3], [4, 5]]) {
      await eventually(() => expect(counters(store.writes.at(-1))).toEqual(expected));
      store.finish();
    }
    await eventually(() => expect(persisted).toEqual([[1], [2, 3], [4, 5]]));
  });

  it('starts a new write at a truncation, and ends a write at a hard state', async () => {
    const { store, persister } = setUp();
    persister.add(batch(1));
    persister.add(batch(2, { hardState: { acceptedEpoch: 1, currentEpoch: 1 } }));
    persister.add(batch(3));
    persister.add(batch(4, { truncateTo: { epoch: 1, counter: 1 } }));
    for (const expected of [[1], [2], [3], [4]]) {
      await eventually(() => expect(counters(store.writes.at(-1))).toEqual(expected));
      store.finish();
    }
  });

  it('retries a write after DISK_FULL, but after no other error', async () => {
    const { store, persister, persisted, full, fatal } = setUp();
    persister.add(batch(1));
    store.finish(Object.assign(new Error('disk full'), { code: 'DISK_FULL' }));
    await eventually(() => expect(full).toEqual([true]));
    persister.add(batch(2));
    expect(store.writes.length).toBe(1);
    persister.retry();
    expect(counters(store.writes[1])).toEqual([1, 2]);
    store.finish();
    await eventually(() => expect(full).toEqual([true, false]));
    expect(persisted).toEqual([[1, 2]]);
    persister.add(batch(3));
    store.finish(new Error('EIO'));
    await eventually(() => expect(fatal.length).toBe(1));
    persister.add(batch(4));
    persister.retry();
    expect(store.writes.length).toBe(3);
  });

  it('retries a write after DISK_FULL ahead of the batches that arrived while it ran', async () => {
    const { store, persister } = setUp();
    for (const number of [1, 2]) persister.add(batch(number));
    store.finish(Object.assign(new Error('disk full'), { code: 'DISK_FULL' }));
    await nextTurn();
    persister.retry();
    expect(counters(store.writes[1])).toEqual([1, 2]);
  });

  it('starts no log write between hold() and resume()', async () => {
    const { store, persister, persisted } = setUp();
    persister.add(batch(1));
    const held = persister.hold();
    persister.add(batch(2));
    store.finish();
    await held;
    expect(persisted).toEqual([[1]]);
    expect(store.writes.length).toBe(1);
    persister.resume();
    expect(store.writes.length).toBe(2);
    store.finish();
  });
});

it.each([
  ['hold', undefined, 1],
  ['drain', undefined, 2],
  ['drain', new Error('broken'), 1],
] as const)('%s() waits for the disk, with the error %s for %i writes', async (method, error, writes) => {
  const { store, persister } = setUp();
  for (const number of [1, 2]) persister.add(batch(number));
  const onResolved = vi.fn();
  const waiting = persister[method]().then(onResolved);
  for (let n = 0; n < writes; n++) {
    await nextTurn();
    expect(onResolved).not.toHaveBeenCalled();
    store.finish(error);
  }
  await waiting;
  expect(store.writes).toHaveLength(writes);
});

it('a durable group releases the last ack to each leader, and all other messages', () => {
  const release = ['ack 1', 'ackEpoch 1', 'ack 2', 'ack 1']
    .map((text) => text.split(' '))
    .map(([kind, to]) => ({ to: Number(to), message: { kind } }) as PersistBatch['release'][number]);
  expect(releasedBy(release.map((one, number) => batch(number, { release: [one] })))).toEqual(release.slice(1));
});
