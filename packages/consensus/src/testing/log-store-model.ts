import { expect } from 'vitest';
import type { Block } from '../core/block.ts';
import { endOf } from '../core/block.ts';
import { compareZxid, sameZxid, type Zxid, ZXID_ZERO } from '../core/zxid.ts';
import type { HardState, LogRead } from '../node/ports.ts';
import { type ComparableBlock, comparableBlock, digest, inPieces, pattern } from './log-samples.ts';
import type { StoreFixture } from './log-store-fixture.ts';

type ComparableRead =
  | Exclude<LogRead, { kind: 'blocks' }>
  | { readonly kind: 'blocks'; readonly blocks: readonly ComparableBlock[] };

/** A reference model of the contents that a log store must have after each operation. */
class Model {
  /** All blocks since the last installed snapshot. A real store may have purged the oldest ones. */
  blocks: Block[] = [];
  base: Zxid = ZXID_ZERO;
  hardState: HardState = { acceptedEpoch: 0, currentEpoch: 0 };
  snapshots: { zxid: Zxid; state: string }[] = [];

  get last(): Zxid {
    const block = this.blocks.at(-1);
    return block === undefined ? this.base : endOf(block);
  }

  truncate(to: Zxid): void {
    this.blocks = this.blocks.filter((block) => compareZxid(endOf(block), to) <= 0);
    this.snapshots = this.snapshots.filter(({ zxid }) => compareZxid(zxid, to) <= 0);
  }

  after(zxid: Zxid): ComparableBlock[] {
    return this.blocks.filter((block) => compareZxid(endOf(block), zxid) > 0).map(comparableBlock);
  }

  read(after: Zxid): ComparableRead {
    if (compareZxid(after, this.base) < 0) return { kind: 'gone' };
    const ends = [this.base, ...this.blocks.map(endOf)];
    if (ends.some((end) => sameZxid(end, after))) {
      return { kind: 'blocks', blocks: this.after(after) };
    }
    return { kind: 'diverged', at: ends.findLast((end) => compareZxid(end, after) < 0) as Zxid };
  }
}

/** Runs 60 seeded random operations on a log store, and compares it with the model after each. */
export async function runRandomOperations(seed: number, fixture: StoreFixture): Promise<void> {
  const model = new Model();
  const random = generator(seed);
  for (let step = 0; step < 60; step += 1) {
    await oneStep(fixture, model, random, step);
    await compare(fixture, model, random);
  }
}

async function oneStep(
  fixture: StoreFixture,
  model: Model,
  random: (below: number) => number,
  step: number,
): Promise<void> {
  const dice = random(100);
  fixture.maker.goOnFrom(model.last);
  if (dice < 50) await append(fixture, model, random, undefined);
  else if (dice < 62) await append(fixture, model, random, truncationTarget(model, random));
  else if (dice < 70) {
    model.hardState = { acceptedEpoch: step + 1, currentEpoch: random(step + 1) };
    await fixture.store.write({ blocks: [], hardState: model.hardState });
  } else if (dice < 80) await save(fixture, model, random, step);
  else if (dice < 84) {
    const zxid = { epoch: model.last.epoch + random(2), counter: model.last.counter + 1 + random(50) };
    const bytes = pattern(random(150_000), step);
    await fixture.store.installSnapshot(zxid, inPieces(bytes, 40_000));
    Object.assign(model, { blocks: [], base: zxid, snapshots: [{ zxid, state: digest(bytes) }] });
  } else await reopen(fixture, model);
}

async function append(
  fixture: StoreFixture,
  model: Model,
  random: (below: number) => number,
  truncateTo: Zxid | undefined,
): Promise<void> {
  if (truncateTo !== undefined) {
    model.truncate(truncateTo);
    fixture.maker.goOnFrom(truncateTo);
  }
  const epoch = Math.max(1, model.last.epoch) + (random(5) === 0 ? 1 : 0);
  const howMany = random(truncateTo === undefined ? 8 : 3);
  const blocks = fixture.maker.several(howMany, {
    epoch,
    count: 1 + random(20),
    payloadBytes: 20 + random(random(10) === 0 ? 20_000 : 500),
  });
  await fixture.store.write({ truncateTo, blocks });
  model.blocks.push(...blocks);
}

/**
 * Picks a zxid to truncate to. It is never before the newest snapshot, because a store need not
 * keep older snapshots, so the state at that zxid might be lost.
 */
function truncationTarget(model: Model, random: (below: number) => number): Zxid {
  const floor = model.snapshots.at(-1)?.zxid ?? model.base;
  const targets = [model.base, ...model.blocks.map(endOf)].filter((end) => compareZxid(end, floor) >= 0);
  return targets[random(targets.length)] ?? model.last;
}

async function save(
  fixture: StoreFixture,
  model: Model,
  random: (below: number) => number,
  step: number,
): Promise<void> {
  const newest = model.snapshots.at(-1)?.zxid ?? model.base;
  const later = model.blocks.map(endOf).filter((end) => compareZxid(end, newest) > 0);
  const zxid = later[random(later.length)];
  if (zxid === undefined) return;
  const bytes = pattern(random(150_000), step);
  await fixture.store.saveSnapshot(zxid, inPieces(bytes, 40_000));
  model.snapshots.push({ zxid, state: digest(bytes) });
}

async function reopen(fixture: StoreFixture, model: Model): Promise<void> {
  const recovered = await fixture.reopen();
  expect(recovered).toMatchObject({ hardState: model.hardState, lastZxid: model.last, damage: undefined });
  expect(recovered.snapshotZxid).toEqual(model.snapshots.at(-1)?.zxid);
  expect(compareZxid(recovered.committedZxid, recovered.lastZxid)).toBeLessThanOrEqual(0);
}

async function compare(fixture: StoreFixture, model: Model, random: (below: number) => number): Promise<void> {
  expect(await fixture.readSnapshot()).toEqual(model.snapshots.at(-1));
  const from = model.snapshots.at(-1)?.zxid ?? model.base;
  expect(await fixture.readAll(from, 1 + random(5_000))).toEqual(model.after(from));
  const anywhere = { epoch: random(model.last.epoch + 2), counter: random(model.last.counter + 10) };
  const read = await fixture.store.read(anywhere, 100_000_000);
  // A store decides for itself when to purge, so `gone` is valid for any zxid before the snapshot.
  if (read.kind === 'gone') expect(compareZxid(anywhere, from)).toBeLessThan(0);
  else if (read.kind === 'diverged' || compareZxid(anywhere, from) >= 0)
    expect(normal(read)).toEqual(model.read(anywhere));
}

function normal(read: LogRead): ComparableRead {
  return read.kind === 'blocks' ? { kind: 'blocks', blocks: read.blocks.map(comparableBlock) } : read;
}

/** Returns a seeded random number generator (mulberry32), which is the same on every platform. */
export function generator(seed: number): (below: number) => number {
  let state = seed >>> 0;
  return (below) => {
    state = (state + 0x6d2b_79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 0x1_0000_0000) * below);
  };
}
