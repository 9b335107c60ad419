import { endOf, ZXID_ZERO } from '@zkl/consensus';
import { BlockMaker, comparableBlock, type ComparableBlock } from '@zkl/consensus/testing';
import { describe, expect, it } from 'vitest';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { inspectFolder } from '../inspect.ts';
import { DIRECTORY, openAndRead, readBlocks, storeOn } from '../testing/test-store.ts';

/** Writes several segments, in frames of two blocks. The last one is not full. */
async function writeLog(): Promise<{ device: MemoryDisk; written: ComparableBlock[] }> {
  const device = new MemoryDisk();
  const store = storeOn(device);
  await store.open();
  const maker = new BlockMaker();
  const frames = Array.from({ length: 13 }, () => maker.several(2, { payloadBytes: 200 }));
  for (const blocks of frames) await store.write({ blocks });
  await store.close();
  return { device, written: frames.flat().map(comparableBlock) };
}

describe('the buffer of the scan', () => {
  it('is the same for all segments', async () => {
    const { device } = await writeLog();
    const buffers = new Set<ArrayBufferLike>();
    const { segments } = await inspectFolder(DIRECTORY, {
      disk: device.attach(),
      onBlock: ({ payload }) => buffers.add(payload.buffer),
    });
    expect(segments.length).toBeGreaterThan(2);
    expect(buffers.size).toBe(1);
  });

  it('does not back the blocks that a reopened store returns', async () => {
    const { device, written } = await writeLog();
    const { store, blocks } = await openAndRead(device, { cacheBytes: 1_000_000 });
    await store.close();
    expect(blocks).toEqual(written);
  });

  it('shows nothing of the previous segment after the end of a short file', async () => {
    const { device } = await writeLog();
    const before = await inspectFolder(DIRECTORY, { disk: device.attach() });
    const path = `${DIRECTORY}/${before.segments.findLast(({ writes }) => writes > 0)!.name}`;
    const contents = device.contents(path);
    device.plant(path, contents.slice(0, contents.findLastIndex((byte) => byte !== 0) + 1));
    const { segments } = await inspectFolder(DIRECTORY, { disk: device.attach() });
    expect(segments.filter(({ tail }) => tail !== 'clean')).toEqual([]);
  });

  it('keeps the intact block of a damaged frame while later segments are read', async () => {
    const { device, written } = await writeLog();
    const insideSecondBlock = 1024 + 500;
    const first = device.files.find((file) => file.includes('/log-'))!;
    device.flipBit(first, insideSecondBlock, 0);
    const { store, blocks } = await openAndRead(device);
    await store.close();
    expect(blocks).toEqual(written.slice(0, 1));
  });
});

it('reads and truncates across scanned blocks and cached new ones', async () => {
  const { device, written } = await writeLog();
  const { store, recovered } = await openAndRead(device, { cacheBytes: 1_000_000 });
  const maker = new BlockMaker();
  maker.goOnFrom(recovered.lastZxid);
  const appended = maker.several(2);
  await store.write({ blocks: appended });
  const all = await readBlocks(store, ZXID_ZERO);
  expect(all.map(comparableBlock)).toEqual([...written, ...appended.map(comparableBlock)]);

  const truncateTo = endOf(all[19]!);
  maker.goOnFrom(truncateTo);
  const replacement = maker.next({ epoch: 2 });
  await store.write({ truncateTo, blocks: [replacement] });
  const remaining = await readBlocks(store, ZXID_ZERO);
  expect(remaining.map(comparableBlock)).toEqual([...written.slice(0, 20), comparableBlock(replacement)]);
  await store.close();
});
