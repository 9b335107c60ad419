import { endOf, ZXID_ZERO } from '@zkl/consensus';
import { BlockMaker, comparableBlock } from '@zkl/consensus/testing';
import { expect, it } from 'vitest';
import { MemoryDisk } from './disk/memory-disk.ts';
import { openAndRead, readBlocks, storeOn } from './testing/test-store.ts';

it.each([
  ['segmentBytes', 4095],
  ['segmentBytes', 4096.5],
  ['segmentBytes', 2 ** 31],
  ['snapshotsKept', 0],
])('refuses the %s %d', (name, value) => {
  expect(() => storeOn(new MemoryDisk(), { [name]: value })).toThrow(name);
});

/** The space that a write of one block of 1,000 bytes takes. A segment holds one such write. */
const WRITE_BYTES = 1152;

it.each([
  { snapshotsKept: 1, logRetainedBytes: 0, purged: 6 },
  { snapshotsKept: 2, logRetainedBytes: 0, purged: 4 },
  { snapshotsKept: 3, logRetainedBytes: 0, purged: 2 },
  { snapshotsKept: 1, logRetainedBytes: 3 * WRITE_BYTES, purged: 3 },
  { snapshotsKept: 1, logRetainedBytes: 3 * WRITE_BYTES + 1, purged: 2 },
])('keeps $snapshotsKept snapshots with their log, and $logRetainedBytes bytes before the newest', async (options) => {
  const device = new MemoryDisk();
  const { store } = await openAndRead(device, options);
  await store.write({ blocks: new BlockMaker().several(8, { payloadBytes: 1000 }) });
  expect(store.bytesSinceSnapshot).toBe(8 * WRITE_BYTES);
  for (const counter of [2, 4, 6, 6]) await store.saveSnapshot({ epoch: 1, counter }, []);
  expect([store.bytesSinceSnapshot, store.epochMarks]).toEqual([2 * WRITE_BYTES, []]);
  expect(await store.read({ epoch: 1, counter: options.purged - 1 })).toEqual({ kind: 'gone' });
  await store.close();
  expect(device.files.filter((path) => path.includes('snapshot'))).toHaveLength(options.snapshotsKept);
  expect((await openAndRead(device)).recovered.firstZxid.counter).toBe(options.purged);
});

it('purges a segment whose blocks were all truncated, but never the one in use', async () => {
  const device = new MemoryDisk();
  const { store } = await openAndRead(device, { logRetainedBytes: 0 });
  await store.write({ blocks: new BlockMaker().several(1, { payloadBytes: 1000 }) });
  const first = device.files.find((path) => path.includes('/log-'));
  const maker = new BlockMaker();
  await store.write({ truncateTo: ZXID_ZERO, blocks: maker.several(2, { epoch: 2, payloadBytes: 1000 }) });
  await store.saveSnapshot(maker.last, []);
  await store.write({ blocks: [maker.next()] });
  await store.close();
  expect(device.files).not.toContain(first);
  expect((await openAndRead(device)).recovered).toMatchObject({ lastZxid: maker.last, damage: undefined });
});

it('measures the log after a snapshot to the precision of indexEveryBytes', async () => {
  const { store } = await openAndRead(new MemoryDisk(), { segmentBytes: 16_384, indexEveryBytes: 2 * WRITE_BYTES });
  const blocks = new BlockMaker().several(5, { payloadBytes: 1000 });
  for (const block of blocks) await store.write({ blocks: [block] });
  const writes: number[] = [];
  for (const block of blocks) {
    await store.saveSnapshot(endOf(block), []);
    writes.push(store.bytesSinceSnapshot / WRITE_BYTES);
  }
  expect(writes).toEqual([5, 3, 3, 1, 0]);
});

it('reads only the newest cacheBytes of blocks without the disk', async () => {
  let isReadable = true;
  const device = new MemoryDisk({ fault: ({ kind }) => (kind === 'read' && !isReadable ? 'ENOMEM' : undefined) });
  const { store } = await openAndRead(device, { cacheBytes: 3000, segmentBytes: 131_072 });
  const maker = new BlockMaker();
  await store.write({ blocks: maker.several(1100) });
  const blocks = maker.several(3, { payloadBytes: 1000 });
  await store.write({ blocks });
  await store.write({ truncateTo: endOf(blocks[1]!), blocks: blocks.slice(2) });
  isReadable = false;
  expect((await readBlocks(store, endOf(blocks[0]!))).map(comparableBlock)).toEqual(
    blocks.slice(1).map(comparableBlock),
  );
  await expect(store.read({ epoch: 1, counter: 1100 })).rejects.toMatchObject({ code: 'DISK_FAILED' });
});

it.each([0, 100_000])(
  'with cacheBytes %i, a read returns the blocks that fit, and at least one',
  async (cacheBytes) => {
    const { store } = await openAndRead(new MemoryDisk(), { cacheBytes });
    // With its header, each block has 100 bytes.
    await store.write({ blocks: new BlockMaker().several(3, { count: 2, payloadBytes: 44 }) });
    for (const [maxBytes, count] of [
      [0, 1],
      [199, 1],
      [200, 2],
      [299, 2],
      [undefined, 3],
    ]) {
      expect(await store.read(ZXID_ZERO, maxBytes)).toHaveProperty('blocks.length', count);
    }
    expect(await store.read({ epoch: 1, counter: 3 })).toEqual({ kind: 'diverged', at: { epoch: 1, counter: 2 } });
    for (const maxBytes of [NaN, '1']) {
      await expect(store.read(ZXID_ZERO, maxBytes as number)).rejects.toMatchObject({ code: 'ARGUMENT_INVALID' });
    }
  },
);

it('calls onSynced only for writes of blocks', async () => {
  let calls = 0;
  const { store } = await openAndRead(new MemoryDisk(), { onSynced: () => (calls += 1) });
  await store.write({ blocks: [], hardState: { acceptedEpoch: 1, currentEpoch: 1 } });
  await store.write({ blocks: new BlockMaker().several(2) });
  expect(calls).toBe(1);
});
