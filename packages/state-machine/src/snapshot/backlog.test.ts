import { firstSeed } from '@zkl/dev-tools/seeds';
import { expect, it } from 'vitest';
import { Feeder } from '../testing/block-feeder.ts';
import { stream } from '../testing/dump.ts';
import { makeRandom } from '../testing/random.ts';
import { check, create, removeAll } from '../testing/shorthands.ts';
import { ZnodeStateMachine } from '../znode-state-machine.ts';
import type { SnapshotWriter } from './snapshot-writer.ts';

const COUNT = 300;
const VALUE_BYTES = 30_000;

function filled(slabBytes?: number): Feeder {
  const feeder = new Feeder({ slabBytes });
  for (let i = 0; i < COUNT; i++)
    feeder.apply({ kind: 'create', path: `/${i}`, data: new Uint8Array(VALUE_BYTES).fill(i), mode: 'persistent' });
  return feeder;
}

const set = (index: number, bytes: number) =>
  ({ kind: 'set', path: `/${index}`, data: new Uint8Array(bytes).fill(bytes), expectedVersion: -1 }) as const;

/** A restore hashes every value again, and compares the result with the snapshot's digest. */
async function digestOf(chunks: Iterable<Uint8Array>): Promise<string> {
  const copy = new ZnodeStateMachine();
  await copy.restore(stream(chunks));
  return copy.digest;
}

it.each([1 << 17, 1 << 14, 1 << 20])(
  'a snapshot keeps old values through compaction of %i-byte slabs',
  { tags: 'slow' },
  async (slabBytes) => {
    const feeder = filled(slabBytes);
    const random = makeRandom(firstSeed() + slabBytes);
    const { digest } = feeder.machine;
    const snapshot = feeder.machine.snapshot();
    const chunks: Uint8Array[] = [];
    for (let i = 1; i <= 2 * COUNT; i++) {
      const write = random(4) === 0 ? removeAll(`/${random(COUNT)}`) : set(random(COUNT), random(2 * VALUE_BYTES));
      const writes = [create(`/${random(COUNT)}/child-${i}`), write];
      feeder.transact({ then: random(4) === 0 ? [...writes, check('/missing', 0)] : writes });
      if (i % 50 === 0) chunks.push((snapshot.next().value as Uint8Array).slice());
    }
    for (const chunk of snapshot) chunks.push(chunk.slice());
    expect(await digestOf(chunks)).toBe(digest);
    expect(await digestOf(feeder.machine.snapshot())).toBe(feeder.machine.digest);
  },
);

it('overwritten values need extra memory until the snapshot ends, but do not count as data', () => {
  const feeder = filled();
  const { dataBytes } = feeder.machine;
  const snapshot = feeder.machine.snapshot() as SnapshotWriter;
  for (let i = 0; i < COUNT; i++) feeder.apply(set(i, VALUE_BYTES));
  expect(snapshot.extraBytes).toBeGreaterThan(0.75 * dataBytes);
  expect(feeder.machine.dataBytes).toBe(dataBytes);
  snapshot.return();
  expect([snapshot.extraBytes, feeder.machine.dataBytes]).toEqual([0, dataBytes]);
});

it('deleted values need no extra memory, so they delay no write', () => {
  const feeder = filled();
  const snapshot = feeder.machine.snapshot() as SnapshotWriter;
  for (let i = 0; i < COUNT; i++) feeder.delete(`/${i}`);
  expect(snapshot.extraBytes).toBe(0);
});

it('a value is not copied when its znode gets a child', async () => {
  const feeder = filled();
  const { digest } = feeder.machine;
  const snapshot = feeder.machine.snapshot() as SnapshotWriter;
  for (let i = 0; i < 2 * COUNT; i++) feeder.create(`/${i % COUNT}/child-${i}`);
  expect(snapshot.extraBytes).toBe(0);
  expect(await digestOf(snapshot)).toBe(digest);
});

it('a snapshot reads no further into the tree than its next chunk needs', () => {
  const feeder = filled();
  const snapshot = feeder.machine.snapshot() as SnapshotWriter;
  snapshot.next();
  // Only values that it has not read yet need extra memory when they are overwritten.
  for (let i = 0; i < COUNT; i++) feeder.apply(set(i, VALUE_BYTES));
  expect(snapshot.extraBytes).toBeGreaterThan(0.5 * COUNT * VALUE_BYTES);
});
