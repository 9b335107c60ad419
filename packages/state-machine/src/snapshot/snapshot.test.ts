import { seedRange } from '@zkl/dev-tools/seeds';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DEFAULT_LIMITS } from '../limits.ts';
import { CHUNK_BYTES_MAX, SnapshotDamagedError } from './snapshot-format.ts';
import { Feeder, type Write } from '../testing/block-feeder.ts';
import { dump, stream } from '../testing/dump.ts';
import { makeRandom } from '../testing/random.ts';
import { ZnodeStateMachine } from '../znode-state-machine.ts';

/** Builds a tree with reused slots, three clients with stored replies, and the register. */
function grown(options = {}): Feeder {
  const feeder = new Feeder(options);
  for (let i = 0; i < 60; i++) {
    feeder.create(`/n${i % 20}`, 'x'.repeat(i), { clientId: `c${i % 3}`, requestId: i + 1, answeredThrough: 0 });
    feeder.create(`/n${i % 20}/m${i}`, null);
    if (i % 3 === 0) feeder.delete(`/n${i % 20}/m${i}`);
  }
  feeder.writeRegister('value');
  feeder.guessRegister('value');
  feeder.guessRegister('other');
  return feeder;
}

function concat(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}

async function restored(chunks: Iterable<Uint8Array>, options = {}): Promise<ZnodeStateMachine> {
  const machine = new ZnodeStateMachine(options);
  await machine.restore(stream(chunks));
  return machine;
}

describe('a snapshot', () => {
  it(
    'a snapshot holds the state at its start while slots are reused and clients are added and dropped',
    { tags: 'slow' },
    async () => {
      for (const seed of seedRange(12)) {
        const random = makeRandom(seed);
        const busy = { limits: { ...DEFAULT_LIMITS, clientRetentionMs: 12 }, snapshotSlotsPerStep: 1 + (seed % 7) };
        const feeder = new Feeder(busy);
        const write = (): Write => {
          const path = `/n${random(60)}`;
          const data = new Uint8Array(random(20)).fill(seed);
          const writeId = { clientId: `c${random(40)}`, requestId: 1 + random(1000), answeredThrough: 0 };
          const kind = random(3);
          if (kind === 0) return { command: { kind: 'create', path, data, mode: 'persistent' }, writeId };
          if (kind === 1) return { command: { kind: 'delete', path, expectedVersion: -1 }, writeId };
          return { command: { kind: 'set', path, data, expectedVersion: -1 } };
        };
        const later: Write[][] = [];
        for (let i = 0; i < 200; i++) feeder.applyAll([write()]);
        const cut = { digest: feeder.machine.digest, zxid: feeder.machine.appliedZxid };
        const chunks: Uint8Array[] = [];
        for (const chunk of feeder.machine.snapshot()) {
          chunks.push(chunk.slice());
          later.push([write(), write()]);
          feeder.applyAll(later.at(-1)!);
        }
        const copy = new Feeder({}, await restored(chunks, busy));
        expect(copy.machine.digest).toBe(cut.digest);
        copy.counter = cut.zxid.counter;
        copy.timeMs = copy.machine.timeMs;
        for (const block of later) copy.applyAll(block);
        expect(copy.machine.digest).toBe(feeder.machine.digest);
        // Clients expire in the order of their last writes, which the snapshot must preserve.
        for (let i = 0; i < 20; i++) {
          const block = [write()];
          [feeder.timeMs, copy.timeMs] = [feeder.timeMs + 3, copy.timeMs + 3];
          expect(copy.applyAll(block)).toEqual(feeder.applyAll(block));
          expect(copy.machine.digest).toBe(feeder.machine.digest);
        }
      }
    },
  );

  it('a snapshot preserves the order in which idle clients expire', async () => {
    const feeder = new Feeder({ limits: { clientRetentionMs: 1000 } });
    feeder.create('/a');
    const touch = (i: number, requestId: number): void => {
      feeder.set('/a', 'x', -1, { clientId: `c${i}`, requestId, answeredThrough: 0 });
    };
    for (let i = 0; i < 30; i++) touch(i, 1);
    for (let i = 29; i >= 0; i -= 2) touch(i, 2);
    const copy = new Feeder({}, await restored(feeder.machine.snapshot(), { limits: { clientRetentionMs: 1000 } }));
    copy.counter = feeder.counter;
    feeder.timeMs += 5000;
    copy.timeMs = feeder.timeMs;
    for (let i = 0; i < 8; i++) {
      copy.set('/a', 'x');
      feeder.set('/a', 'x');
      expect(copy.machine.clientCount).toBe(feeder.machine.clientCount);
      expect(copy.machine.digest).toBe(feeder.machine.digest);
    }
  });

  it('a snapshot can be restored from bytes that are split anywhere', async () => {
    const { machine } = grown();
    const bytes = concat(Array.from(machine.snapshot(), (chunk) => chunk.slice()));
    for (const size of [1, 7, 100, 4096]) {
      const pieces: Uint8Array[] = [];
      for (let at = 0; at < bytes.length; at += size) pieces.push(bytes.subarray(at, at + size));
      expect((await restored(pieces)).digest).toBe(machine.digest);
    }
  });

  it('a snapshot restores znodes whose records precede those of their parents', async () => {
    const feeder = new Feeder();
    for (let i = 0; i < 10; i++) feeder.create(`/n${i}`);
    for (let i = 0; i < 10; i++) feeder.delete(`/n${i}`);
    // Freed slots are reused last first, so each parent gets a higher slot than its child.
    for (let i = 0; i < 10; i++) feeder.create(`/x${'/y'.repeat(i)}`, 'v');
    const copy = await restored(feeder.machine.snapshot());
    expect(dump(copy)).toEqual(dump(feeder.machine));
  });

  it('a snapshot splits values of the maximum size into chunks of at most 256 KiB', { tags: 'slow' }, async () => {
    const feeder = new Feeder();
    for (let i = 0; i < 3; i++) feeder.create(`/large${i}`, 'x'.repeat(DEFAULT_LIMITS.valueBytesMax));
    const chunks = Array.from(feeder.machine.snapshot(), (chunk) => chunk.slice());
    expect(chunks.length).toBeGreaterThan(12);
    expect(Math.max(...chunks.map((chunk) => chunk.length))).toBeLessThanOrEqual(CHUNK_BYTES_MAX);
    expect((await restored(chunks)).digest).toBe(feeder.machine.digest);
  });

  it('a snapshot gives the same bytes for the same state, and restores on machines with other hash seeds', async () => {
    const one = grown();
    const other = grown({ hashSeed: 99 });
    const bytes = concat(Array.from(one.machine.snapshot(), (chunk) => chunk.slice()));
    expect(concat(Array.from(other.machine.snapshot(), (chunk) => chunk.slice()))).toEqual(bytes);
    expect((await restored([bytes], { hashSeed: 5 })).digest).toBe(one.machine.digest);
  });

  it('a snapshot reuses a few chunk buffers, however large the state is', { tags: 'slow' }, () => {
    const feeder = new Feeder();
    for (let i = 0; i < 12; i++) feeder.create(`/large${i}`, 'x'.repeat(DEFAULT_LIMITS.valueBytesMax));
    const memory = new Set<ArrayBufferLike>();
    let chunks = 0;
    for (const chunk of feeder.machine.snapshot()) {
      memory.add(chunk.buffer);
      chunks += 1;
    }
    expect(chunks).toBeGreaterThan(12);
    // One large value fills several chunks at once.
    expect(memory.size).toBeLessThanOrEqual(4 + Math.ceil(DEFAULT_LIMITS.valueBytesMax / CHUNK_BYTES_MAX));
  });

  it('a snapshot cannot start while another is in progress, and is abandoned by return()', async () => {
    const feeder = grown({ snapshotSlotsPerStep: 2 });
    const first = feeder.machine.snapshot();
    first.next();
    expect(() => feeder.machine.snapshot()).toThrow('already');
    feeder.set('/n1', 'changed');
    expect(first.return?.()).toEqual({ done: true, value: undefined });
    expect(first.next().done).toBe(true);
    feeder.set('/n2', 'changed');
    const copy = await restored(feeder.machine.snapshot());
    expect(copy.digest).toBe(feeder.machine.digest);
    expect([...feeder.machine.snapshot()].length).toBeGreaterThan(0);
  });

  it('a snapshot can be taken again after a for-of loop over it is left early', () => {
    const feeder = grown({ snapshotSlotsPerStep: 2 });
    for (const chunk of feeder.machine.snapshot()) {
      expect(chunk.length).toBeGreaterThan(0);
      break;
    }
    expect(() => [...feeder.machine.snapshot()]).not.toThrow();
  });

  it('a snapshot in progress still yields the old state if another snapshot is restored meanwhile', async () => {
    const feeder = grown({ snapshotSlotsPerStep: 2 });
    const digest = feeder.machine.digest;
    const snapshot = feeder.machine.snapshot();
    const chunks = [(snapshot.next().value as Uint8Array).slice()];
    await feeder.machine.restore(stream(new ZnodeStateMachine().snapshot()));
    expect(feeder.machine.znodeCount).toBe(1);
    for (const chunk of snapshot) chunks.push(chunk.slice());
    expect((await restored(chunks)).digest).toBe(digest);
  });
});

describe('restoring a damaged snapshot', () => {
  it('restoring a snapshot fails if any one bit is flipped', { tags: 'slow' }, async () => {
    const bytes = concat(Array.from(grown().machine.snapshot(), (chunk) => chunk.slice()));
    for (let at = 0; at < bytes.length; at += 61) {
      const damaged = bytes.slice();
      damaged[at] = damaged[at]! ^ (1 << (at % 8));
      await expect(restored([damaged]), `byte ${at}`).rejects.toThrow(SnapshotDamagedError);
    }
  });

  it('restoring a snapshot fails if it is truncated anywhere, or has trailing bytes', { tags: 'slow' }, async () => {
    const bytes = concat(Array.from(grown({ snapshotSlotsPerStep: 8 }).machine.snapshot(), (chunk) => chunk.slice()));
    for (let length = 0; length < bytes.length; length += 113) {
      await expect(restored([bytes.subarray(0, length)]), `length ${length}`).rejects.toThrow(SnapshotDamagedError);
    }
    await expect(restored([bytes, bytes])).rejects.toThrow(SnapshotDamagedError);
    await expect(restored([bytes, new Uint8Array(1)])).rejects.toThrow(SnapshotDamagedError);
  });

  it('restoring a snapshot fails if chunks are missing, repeated or reordered', async () => {
    const chunks = Array.from(grown({ snapshotSlotsPerStep: 8 }).machine.snapshot(), (chunk) => chunk.slice());
    expect(chunks.length).toBeGreaterThan(4);
    await expect(restored(chunks.toSpliced(2, 1))).rejects.toThrow(SnapshotDamagedError);
    await expect(restored(chunks.toSpliced(2, 0, chunks[2]!))).rejects.toThrow(SnapshotDamagedError);
    await expect(restored([...chunks].reverse())).rejects.toThrow(SnapshotDamagedError);
  });

  it('restoring a snapshot fails if it was taken with different limits', async () => {
    const chunks = Array.from(grown().machine.snapshot(), (chunk) => chunk.slice());
    await expect(restored(chunks, { limits: { clientsMax: 7 } })).rejects.toThrow('different limits');
  });

  it('restoring a snapshot always fails with SnapshotDamagedError for random bytes', { tags: 'slow' }, async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), async (bytes) => {
        await expect(restored([bytes])).rejects.toThrow(SnapshotDamagedError);
      }),
    );
  });

  it('a failed snapshot restore leaves the previous state unchanged', async () => {
    const { machine } = grown();
    const digest = machine.digest;
    await expect(machine.restore(stream([new Uint8Array(9)]))).rejects.toThrow(SnapshotDamagedError);
    expect(machine.digest).toBe(digest);
  });
});
