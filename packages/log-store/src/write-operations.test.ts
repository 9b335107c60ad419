import { BlockMaker } from '@zkl/consensus/testing';
import { expect, test } from 'vitest';
import { FileLogStore } from './file-log-store.ts';
import type { DiskOperation } from './disk/disk-operation.ts';
import { MemoryDisk } from './disk/memory-disk.ts';

/** Counts disk operations, which determine a write's speed and are the same on every machine. */
test('a batch of blocks takes one durable disk write, and no separate sync', async () => {
  const seen: DiskOperation[] = [];
  const device = new MemoryDisk({
    schedule: (operation, run) => {
      seen.push(operation);
      queueMicrotask(run);
    },
  });
  const store = new FileLogStore({ folder: '/data', disk: device.attach(), cacheBytes: 0 });
  await store.open();
  const maker = new BlockMaker();
  await store.write({ blocks: maker.several(1) });
  for (const blocks of [1, 64, 500]) {
    // Let the background preallocation of the next segment run first, since it is not part of a
    // write.
    await new Promise(setImmediate);
    seen.length = 0;
    await store.write({ blocks: maker.several(blocks, { count: 10, payloadBytes: 300 }) });
    const ofTheWrite = seen.filter(({ path }) => !path.endsWith('.tmp'));
    expect(ofTheWrite.map(({ kind }) => kind)).toEqual(['write']);
    // The overhead per block is little more than a record header.
    expect(ofTheWrite[0]!.bytes! - blocks * 300).toBeLessThan(100 * blocks + 4_096);
  }
  await store.close();
});
