import { endOf, ZXID_ZERO } from '@zkl/consensus';
import { BlockMaker, comparableBlock } from '@zkl/consensus/testing';
import { expect, it } from 'vitest';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { DIRECTORY, openAndRead } from '../testing/test-store.ts';
import { readStoppedFolder } from './read-offline-data.ts';

it('a restore reads the blocks that a restart recovers, wherever the log is cut', async () => {
  const device = new MemoryDisk();
  const { store } = await openAndRead(device);
  const maker = new BlockMaker();
  for (const count of [1, 3]) await store.write({ blocks: maker.several(count, { payloadBytes: 300 }) });
  await store.close();
  const path = `${DIRECTORY}/log-00000000000001.zkl`;
  const counts = new Set<number>();
  for (let at = 1024; at < 4096; at += 256) {
    const copy = device.fork();
    copy.plant(path, device.contents(path).slice(0, at));
    const stopped = await readStoppedFolder(DIRECTORY, copy.attach());
    const blocks = [];
    for await (const block of stopped.blocksAfter(ZXID_ZERO)) blocks.push(comparableBlock(block));
    const restarted = await openAndRead(copy);
    await restarted.store.close();
    expect(blocks, `cut at ${at}`).toEqual(restarted.blocks);
    counts.add(blocks.length);
  }
  expect([...counts]).toEqual([0, 1, 2, 3, 4]);
});

it('the chunks of a snapshot share a buffer only with reuseBuffers', async () => {
  const device = new MemoryDisk();
  const { store } = await openAndRead(device);
  const block = new BlockMaker().next();
  await store.write({ blocks: [block] });
  await store.saveSnapshot(
    endOf(block),
    [1, 2, 3].map((fill) => Buffer.alloc(8192, fill)),
  );
  await store.close();
  const { snapshots } = await readStoppedFolder(DIRECTORY, device.attach());
  for (const options of [undefined, { reuseBuffers: true }]) {
    const reader = await snapshots[0]!.open(options);
    const buffers = [];
    for await (const chunk of reader.chunks) buffers.push(chunk.buffer);
    await reader.close();
    expect(new Set(buffers).size < buffers.length).toBe(options !== undefined);
  }
});
