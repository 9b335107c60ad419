import { endOf, ZXID_ZERO, type Block } from '@zkl/consensus';
import { BlockMaker, comparableBlock } from '@zkl/consensus/testing';
import { expect, it, onTestFinished } from 'vitest';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { storeOn } from '../testing/test-store.ts';

async function withOneFrame(reuseBuffers: boolean) {
  const store = storeOn(new MemoryDisk(), { reuseBuffers });
  await store.open();
  onTestFinished(() => store.close());
  const maker = new BlockMaker();
  const written = maker.several(8, { payloadBytes: 100 });
  await store.write({ blocks: written, hardState: { acceptedEpoch: 2, currentEpoch: 2 } });
  const blockAfter = async (block?: Block): Promise<Block> => {
    const read = await store.read(block === undefined ? ZXID_ZERO : endOf(block), 1);
    return read.kind === 'blocks' ? read.blocks[0]! : expect.unreachable(read.kind);
  };
  return { store, maker, written, blockAfter };
}

it('consecutive reads share one copy of a frame', async () => {
  const { written, blockAfter } = await withOneFrame(true);
  const blocks: Block[] = [];
  while (blocks.length < written.length) blocks.push(await blockAfter(blocks.at(-1)));
  expect(blocks.map(comparableBlock)).toEqual(written.map(comparableBlock));
  expect(new Set(blocks.map(({ payload }) => payload.buffer)).size).toBe(1);
});

it('a read does not continue with blocks that were truncated since the last one', async () => {
  const { store, maker, blockAfter } = await withOneFrame(true);
  const first = await blockAfter();
  maker.goOnFrom(endOf(first));
  const replacement = maker.next({ epoch: 2 });
  await store.write({ truncateTo: endOf(first), blocks: [replacement] });
  expect(comparableBlock(await blockAfter(first))).toEqual(comparableBlock(replacement));
});

it('by default, a caller may modify the blocks that it has read from disk', async () => {
  const { written, blockAfter } = await withOneFrame(false);
  (await blockAfter()).payload.fill(0);
  expect(comparableBlock(await blockAfter())).toEqual(comparableBlock(written[0]!));
});
