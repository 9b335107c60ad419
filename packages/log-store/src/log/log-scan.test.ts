import { BlockMaker, comparableBlock } from '@zkl/consensus/testing';
import { expect, it } from 'vitest';
import { SEGMENT_HEADER_BYTES } from '../base/format.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { DIRECTORY, openAndRead } from '../testing/test-store.ts';

// Every remaining checksum is correct, so only the zxids show that writes are missing.
it.each(['missing', 'empty'])('a log ends with damage before a segment in its middle that is %s', async (how) => {
  const device = new MemoryDisk();
  const { store } = await openAndRead(device);
  const written = new BlockMaker().several(12, { payloadBytes: 1200 });
  for (const block of written) await store.write({ blocks: [block] });
  await store.close();
  const path = `${DIRECTORY}/log-00000000000002.zkl`;
  device.plant(path, how === 'empty' ? device.contents(path).fill(0, SEGMENT_HEADER_BYTES) : undefined);

  const restarted = await openAndRead(device);
  await restarted.store.close();
  expect(restarted.recovered.damage).toBeDefined();
  expect(restarted.blocks).not.toEqual([]);
  expect(restarted.blocks).toEqual(written.slice(0, restarted.blocks.length).map(comparableBlock));
});
