import { firstSeed } from '@zkl/dev-tools/seeds';
import { describe, expect, it } from 'vitest';
import { makeRandom } from '../testing/random.ts';
import { type Slab, SlabPool } from './arena-slab-pool.ts';

const SLAB_BYTES = 16;

function takeFilled(pool: SlabPool, id: number): { readonly id: number; slab: Slab } {
  const slab = pool.take();
  slab.words.fill(id);
  slab.used = SLAB_BYTES;
  return { id, slab };
}

describe('the slab pool', () => {
  it('returns memory whichever slabs are released, and preserves the others', () => {
    const pool = new SlabPool(SLAB_BYTES, (from, to) => (taken.find(({ slab }) => slab === from)!.slab = to));
    const random = makeRandom(firstSeed());
    const taken: ReturnType<typeof takeFilled>[] = [];
    let nextId = 1;
    for (const count of [1_000, 500, 700, 100, 300, 5]) {
      while (taken.length < count) taken.push(takeFilled(pool, nextId++));
      while (taken.length > count) pool.release(taken.splice(random(taken.length), 1)[0]!.slab);
      expect(taken.filter(({ id, slab }) => slab.words[3] !== id || slab.bytes[0] !== (id & 0xff))).toEqual([]);
      const buffers = new Set(taken.map(({ slab }) => slab.bytes.buffer));
      const heldBytes = [...buffers].reduce((sum, buffer) => sum + buffer.byteLength, 0);
      expect(heldBytes).toBeLessThanOrEqual(pool.capacityBytes);
      expect(pool.capacityBytes / SLAB_BYTES).toBeLessThanOrEqual(count + 48);
    }
  });

  it('reuses its memory while the number of slabs is steady', () => {
    const pool = new SlabPool(SLAB_BYTES, () => expect.unreachable('a slab was moved'));
    const queue = Array.from({ length: 65 }, () => pool.take());
    const buffers = new Set(queue.map((slab) => slab.bytes.buffer));
    for (let round = 0; round < 100; round++) {
      for (const slab of queue.splice(0, 8)) pool.release(slab);
      while (queue.length < 65) queue.push(pool.take());
    }
    expect(queue.every((slab) => buffers.has(slab.bytes.buffer))).toBe(true);
  });

  it('moves slabs out of the emptiest region although all earlier regions are full', () => {
    const targets: Slab[] = [];
    const pool = new SlabPool(SLAB_BYTES, (_, to) => targets.push(to));
    const slabs = Array.from({ length: 96 }, (_, id) => takeFilled(pool, id).slab);
    for (const slab of slabs.slice(34, 74)) pool.release(slab);
    expect(targets.map((slab) => slab.bytes.buffer === slabs[95]!.bytes.buffer)).toEqual([true, true]);
    expect(pool.take().used).toBe(0);
  });
});
