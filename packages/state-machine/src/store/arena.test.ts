import { firstSeed, seedRange } from '@zkl/dev-tools/seeds';
import { describe, expect, it } from 'vitest';
import { Arena, type ArenaRef } from './arena.ts';
import { makeRandom } from '../testing/random.ts';

/** Allocates arena records for numbered owners, and fills each with its owner's number. */
class Owners {
  readonly refs = new Map<number, ArenaRef>();
  readonly lengths = new Map<number, number>();
  moves = 0;
  readonly arena: Arena;

  constructor(slabBytes?: number) {
    this.arena = new Arena((owner, to) => {
      this.refs.set(owner, to);
      this.moves++;
    }, slabBytes);
  }

  put(owner: number, length: number): void {
    const ref = this.arena.allocate(owner, length);
    this.refs.set(owner, ref);
    this.lengths.set(owner, length);
    const offset = this.arena.offset(ref);
    this.arena.slab(ref).bytes.fill(owner & 0xff, offset, offset + length);
  }

  drop(owner: number): void {
    this.arena.free(this.refs.get(owner)!);
    this.refs.delete(owner);
    this.lengths.delete(owner);
  }

  check(owner: number): boolean {
    const ref = this.refs.get(owner)!;
    const offset = this.arena.offset(ref);
    const length = this.lengths.get(owner)!;
    const content = this.arena.slab(ref).bytes.subarray(offset, offset + length);
    return offset % 8 === 0 && this.arena.capacity(ref) >= length && content.every((byte) => byte === (owner & 0xff));
  }
}

describe('the arena allocator', () => {
  it('the arena allocator preserves its records through random allocations and frees, and compacts', () => {
    const owners = new Owners();
    const random = makeRandom(firstSeed());
    for (let i = 0; i < 100_000; i++) {
      const owner = random(10_000);
      if (owners.refs.has(owner)) owners.drop(owner);
      if (random(3) > 0) owners.put(owner, random(600));
    }
    expect([...owners.refs.keys()].every((owner) => owners.check(owner))).toBe(true);
    expect(owners.moves).toBeGreaterThan(0);
    expect(owners.arena.capacityBytes).toBeLessThan(owners.arena.liveBytes * 1.4 + 4_000_000);
  });

  it('the arena allocator releases memory when most records are freed, even if a few remain in each slab', () => {
    const owners = new Owners();
    for (let owner = 0; owner < 60_000; owner++) owners.put(owner, 300);
    const full = owners.arena.capacityBytes;
    for (let owner = 0; owner < 60_000; owner++) if (owner % 50 !== 0) owners.drop(owner);
    expect(owners.arena.capacityBytes).toBeLessThan(full / 3);
    for (let owner = 0; owner < 60_000; owner += 50) expect(owners.check(owner)).toBe(true);
  });

  it('the arena allocator puts a large record into its own slab, and releases that slab when the record is freed', () => {
    const owners = new Owners();
    owners.put(1, 10);
    const before = owners.arena.capacityBytes;
    owners.put(2, 5_000_000);
    expect(owners.check(2)).toBe(true);
    expect(owners.arena.capacityBytes).toBeGreaterThan(before + 5_000_000);
    owners.drop(2);
    expect(owners.arena.capacityBytes).toBe(before);
    expect(owners.check(1)).toBe(true);
  });

  it('the arena allocator compacts only a few kilobytes per operation', () => {
    const owners = new Owners();
    for (let owner = 0; owner < 30_000; owner++) owners.put(owner, 250);
    let most = 0;
    for (let owner = 0; owner < 30_000; owner += 2) {
      const before = owners.moves;
      owners.drop(owner);
      most = Math.max(most, owners.moves - before);
    }
    expect(owners.moves).toBeGreaterThan(0);
    expect(most * 258).toBeLessThan(50_000);
  });

  it.each([124, 512, 1_792, 3_328, 8_448])(
    'needs little more than its records of %i bytes, as they grow',
    { tags: 'slow' },
    (length) => {
      const slabBytes = 8_192;
      const liveBytesMax = 600 * slabBytes;
      const owners = new Owners(slabBytes);
      const { arena } = owners;
      const random = makeRandom(firstSeed() + length);
      let next = 0;
      let capacityMax = 0;
      for (const size of [length, 2 * length]) {
        for (const owner of owners.refs.keys()) if (random(2) === 0) owners.drop(owner);
        while (arena.liveBytes < liveBytesMax) {
          owners.put(next++, size - 8);
          capacityMax = Math.max(capacityMax, arena.capacityBytes);
        }
      }
      expect(capacityMax).toBeLessThan(1.25 * liveBytesMax);
      expect([...owners.refs.keys()].filter((owner) => !owners.check(owner))).toEqual([]);
      for (const owner of owners.refs.keys()) owners.drop(owner);
      expect(arena.capacityBytes).toBeLessThanOrEqual(slabBytes);
    },
  );

  it.each(seedRange(3))('preserves records of mixed sizes while wide slabs come and go, seed %i', (seed) => {
    const owners = new Owners(512);
    const random = makeRandom(seed);
    for (const count of [400, 20, 300, 60, 120, 0]) {
      for (let i = 0; i < 2_000; i++) {
        const owner = random(400);
        if (owners.refs.has(owner)) owners.drop(owner);
        if (owner < count) owners.put(owner, random([40, 600, 2_500][random(3)]!));
      }
      expect([...owners.refs.keys()].filter((owner) => !owners.check(owner))).toEqual([]);
    }
  });

  it('keeps no wide slab for one lasting record', () => {
    const owners = new Owners(1_024);
    for (let round = 0; round < 10; round++) {
      let count = 0;
      do owners.put(count++, 1_016);
      while (owners.arena.capacityBytes < 100 * 1_024);
      owners.put(1_000 + round, 1_016);
      while (count > 0) owners.drop(--count);
    }
    expect(owners.arena.capacityBytes).toBeLessThan(20 * 1_024);
  });

  it('the arena allocator neither keeps nor reuses an empty slab that is too small for a record', () => {
    const owners = new Owners();
    owners.put(1, 10);
    owners.drop(1);
    owners.put(2, 100_000);
    expect(owners.arena.capacityBytes).toBe(owners.arena.liveBytes);
    owners.put(3, 100_000);
    expect(owners.arena.slab(owners.refs.get(3)!).bytes.length).toBeGreaterThan(100_000);
  });

  it('the arena allocator preserves its records while the pool moves and reuses their slabs', () => {
    const owners = new Owners(128);
    const random = makeRandom(firstSeed());
    const live: number[] = [];
    let nextOwner = 0;
    for (const count of [2_000, 900, 1_500, 300, 1_000, 0]) {
      for (; live.length < count; live.push(nextOwner++)) owners.put(nextOwner, 24);
      while (live.length > count) owners.drop(live.splice(random(live.length), 1)[0]!);
      expect(live.filter((owner) => !owners.check(owner))).toEqual([]);
    }
    expect(owners.arena.capacityBytes).toBe(128);
  });
});
