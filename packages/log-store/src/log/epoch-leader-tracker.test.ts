import { Readable } from 'node:stream';
import { endOf, type Block } from '@zkl/consensus';
import { BlockMaker } from '@zkl/consensus/testing';
import { describe, expect, it } from 'vitest';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { openAndRead } from '../testing/test-store.ts';
import { EpochMarks } from './epoch-leader-tracker.ts';

function block(epoch: number, firstCounter: number, timeMs: number, leader = epoch): Block {
  const position = { epoch, leader, firstCounter, count: 1, prevEpoch: 0, prevCounter: 0 };
  return {
    ...position,
    committedEpoch: 0,
    committedCounter: 0,
    timeMs,
    payload: new Uint8Array(),
    record: undefined,
  };
}

describe('EpochMarks', () => {
  it("records each epoch's leader, and its first non-zero timestamp", () => {
    const marks = new EpochMarks();
    for (const each of [block(1, 1, 0), block(1, 2, 70), block(1, 3, 80), block(4, 1, 90)]) marks.push(each);
    expect(marks.all).toEqual([
      { epoch: 1, leader: 1, timeMs: 70 },
      { epoch: 4, leader: 4, timeMs: 90 },
    ]);
  });

  it('has no mark for an epoch whose first block is not in the log', () => {
    const marks = new EpochMarks();
    for (const each of [block(3, 8, 70), block(4, 1, 90)]) marks.push(each);
    expect(marks.all.map(({ epoch }) => epoch)).toEqual([4]);
    marks.purge({ epoch: 3, counter: 8 });
    expect(marks.all).toHaveLength(1);
    marks.purge({ epoch: 4, counter: 1 });
    expect(marks.all).toEqual([]);
  });

  it('drops the marks and timestamps of truncated blocks', () => {
    const marks = new EpochMarks();
    for (const each of [block(1, 1, 0), block(1, 2, 70), block(2, 1, 90)]) marks.push(each);
    marks.truncate({ epoch: 1, counter: 2 });
    expect(marks.all).toEqual([{ epoch: 1, leader: 1, timeMs: 70 }]);
    marks.truncate({ epoch: 1, counter: 1 });
    expect(marks.all).toEqual([{ epoch: 1, leader: 1, timeMs: 0 }]);
    marks.push(block(1, 2, 75));
    expect(marks.all).toEqual([{ epoch: 1, leader: 1, timeMs: 75 }]);
    marks.truncate({ epoch: 0, counter: 0 });
    expect(marks.all).toEqual([]);
  });

  it('remembers where an epoch starts in the log only for the newest 32 epochs', () => {
    const marks = new EpochMarks();
    for (let epoch = 1; epoch <= 50; epoch += 1) marks.push(block(epoch, 1, epoch));
    expect(marks.all.map(({ epoch }) => epoch)).toEqual(Array.from({ length: 32 }, (_, i) => 19 + i));
  });
});

it("a store's marks follow its truncations, restarts and installed snapshots", async () => {
  const device = new MemoryDisk();
  const first = (await openAndRead(device)).store;
  const maker = new BlockMaker();
  const blocks = [1, 2, 3].map((epoch) => maker.next({ epoch }));
  await first.write({ blocks });
  await first.write({ truncateTo: endOf(blocks[1]!), blocks: [] });
  await first.close();
  const { store } = await openAndRead(device);
  const marks = blocks.slice(0, 2).map(({ epoch, leader, timeMs }) => ({ epoch, leader, timeMs }));
  expect([first.epochMarks, store.epochMarks]).toEqual([marks, marks]);
  await store.installSnapshot(maker.last, Readable.from([]));
  expect(store.epochMarks).toEqual([]);
});
