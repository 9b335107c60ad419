import { compareZxid, ZXID_ZERO } from '@zkl/consensus';
import { BlockMaker, comparableBlock, pattern } from '@zkl/consensus/testing';
import { describe, expect, it } from 'vitest';
import type { LogStoreError } from './base/errors.ts';
import type { DiskOperation } from './disk/disk-operation.ts';
import { MemoryDisk } from './disk/memory-disk.ts';
import type { FileLogStore } from './file-log-store.ts';
import { DIRECTORY, openAndRead, readBlocks, storeOn } from './testing/test-store.ts';

const code = (expected: string): unknown => expect.objectContaining({ code: expected });

/** Creates a disk, and a function with which a test injects errors into its operations. */
function fallible(): {
  device: MemoryDisk;
  fail: (test: ((operation: DiskOperation) => string | undefined) | undefined) => void;
} {
  let fault: ((operation: DiskOperation) => string | undefined) | undefined;
  const device = new MemoryDisk({ fault: (operation) => fault?.(operation) });
  return { device, fail: (test) => (fault = test) };
}

describe('a full disk', () => {
  it('rejects a metadata change, and the store works again once there is space', async () => {
    const device = new MemoryDisk();
    const store = storeOn(device);
    await store.open();
    await store.note({ life: '01' });
    device.capacityBytes = device.usedBytes;
    await store.note({ life: '01' });
    await expect(store.note({ history: '9f0c' })).rejects.toMatchObject({ code: 'DISK_FULL' });
    device.capacityBytes = Number.POSITIVE_INFINITY;
    await store.note({ history: '9f0c' });
    await store.write({ blocks: [new BlockMaker().next()] });
    expect([...store.notes.keys()]).toEqual(['life', 'history']);
  });

  it('accepts a truncation after the last append that fits', async () => {
    const device = new MemoryDisk();
    const { store } = await openAndRead(device);
    device.capacityBytes = device.usedBytes;
    await store.write({ blocks: new BlockMaker().several(1, { payloadBytes: 1896 }) });
    await expect(store.append([pattern(1, 1)])).rejects.toEqual(code('DISK_FULL'));
    expect(device.files.filter((path) => path.endsWith('.tmp'))).toEqual([]);
    await store.write({ blocks: [], truncateTo: ZXID_ZERO });
    expect(await readBlocks(store, ZXID_ZERO)).toEqual([]);
  });

  it('rejects appends without writing anything, and accepts them again once there is space', async () => {
    const device = new MemoryDisk();
    const { store } = await openAndRead(device);
    const maker = new BlockMaker();
    device.capacityBytes = device.usedBytes + 100;
    const written = [];
    let refused: LogStoreError | undefined;
    while (refused === undefined) {
      const last = maker.last;
      const block = maker.next({ payloadBytes: 300 });
      try {
        await store.write({ blocks: [block], hardState: { acceptedEpoch: written.length + 1, currentEpoch: 0 } });
        written.push(block);
      } catch (error) {
        refused = error as LogStoreError;
        maker.goOnFrom(last);
      }
    }
    expect(refused).toMatchObject({ code: 'DISK_FULL', kind: 'disk', exitCode: 3 });
    expect(written.length).toBeGreaterThan(2);
    await expect(store.write({ blocks: [maker.next({ payloadBytes: 300 })] })).rejects.toEqual(code('DISK_FULL'));
    maker.goOnFrom(last(written));
    // Reads, hard state updates and truncations still work. A snapshot fails, and leaves no file.
    expect((await readBlocks(store, ZXID_ZERO)).map(comparableBlock)).toEqual(written.map(comparableBlock));
    await store.write({ blocks: [], hardState: { acceptedEpoch: 99, currentEpoch: 98 } });
    const files = device.files;
    await expect(store.saveSnapshot(maker.last, [pattern(5000, 1)])).rejects.toEqual(code('DISK_FULL'));
    await expect(store.installSnapshot({ epoch: 9, counter: 9 }, chunks())).rejects.toEqual(code('DISK_FULL'));
    expect(device.files).toEqual(files);
    written.pop();
    await store.write({ blocks: [], truncateTo: last(written) });
    device.capacityBytes = Number.POSITIVE_INFINITY;
    maker.goOnFrom(last(written));
    const block = maker.next({ payloadBytes: 900 });
    await store.write({ blocks: [block] });
    await store.close();
    const { recovered, blocks } = await openAndRead(device);
    expect(recovered).toMatchObject({ damage: undefined, hardState: { acceptedEpoch: 99, currentEpoch: 98 } });
    expect(blocks).toEqual([...written, block].map(comparableBlock));
  });
});

function last(blocks: readonly { epoch: number; firstCounter: number; count: number }[]): {
  epoch: number;
  counter: number;
} {
  const block = blocks.at(-1);
  return block === undefined ? ZXID_ZERO : { epoch: block.epoch, counter: block.firstCounter + block.count - 1 };
}

async function* chunks(): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(pattern(100, 1));
}

describe('a disk error', () => {
  it.each(['write', 'sync', 'rename', 'syncFolder', 'truncate', 'open'] as const)(
    'in %s is fatal: the store writes nothing after it',
    async (kind) => {
      const { device, fail } = fallible();
      const { store } = await openAndRead(device);
      const maker = new BlockMaker();
      const first = maker.several(2, { payloadBytes: 500 });
      await store.write({ blocks: first, hardState: { acceptedEpoch: 1, currentEpoch: 1 } });
      let count = 0;
      fail((operation) => (operation.kind === kind && (count += 1) === 1 ? 'EIO' : undefined));
      let failure: unknown;
      let acknowledged = maker.last;
      for (let step = 0; step < 12 && failure === undefined; step += 1) {
        try {
          await store.write({
            blocks: maker.several(2, { payloadBytes: 500 }),
            hardState: { acceptedEpoch: step + 2, currentEpoch: 1 },
          });
          acknowledged = maker.last;
          if (step % 4 === 3) await store.saveSnapshot(maker.last, [pattern(5000, step)]);
        } catch (error) {
          failure = error;
        }
      }
      if (kind === 'truncate') return expect(failure).toBeUndefined();
      expect(failure).toMatchObject({ code: 'DISK_FAILED', exitCode: 3 });
      fail(undefined);
      expect(store.failure).toBe(failure);
      // The store must stay failed, even though the disk works again.
      await expect(store.write({ blocks: [] })).rejects.toBe(failure);
      await expect(store.saveSnapshot(maker.last, [])).rejects.toBe(failure);
      await store.close();
      device.crash(() => 0.9);
      const { recovered } = await openAndRead(device);
      expect(recovered.damage).toBeUndefined();
      expect(recovered.lastZxid.counter).toBeGreaterThanOrEqual(acknowledged.counter);
    },
  );

  it.each<[string, (store: FileLogStore) => Promise<unknown>]>([
    ['note', (store) => store.note({ history: '9f0c' })],
    ['noteDamage', (store) => store.noteDamage('a bad sector')],
    ['setAside', (store) => store.setAside('another history')],
    ['raiseFormat', (store) => store.raiseFormat(2)],
    ['saveSnapshot', (store) => store.saveSnapshot({ epoch: 1, counter: 2 }, chunks())],
    ['installSnapshot', (store) => store.installSnapshot({ epoch: 2, counter: 1 }, chunks())],
  ])('in any change that %s makes is fatal, and loses nothing', async (_, call) => {
    const filled = new MemoryDisk();
    const first = (await openAndRead(filled)).store;
    await first.write({ blocks: new BlockMaker().several(2, { payloadBytes: 1000 }) });
    await first.saveSnapshot(ZXID_ZERO, []);
    await new Promise(setImmediate);
    for (let failing = 1; ; failing += 1) {
      let left = Infinity;
      const device = filled.fork({
        fault: ({ kind }) => (/write|sync|rename|remove|list/.test(kind) && --left === 0 ? 'EIO' : undefined),
      });
      const store = storeOn(device, { snapshotsKept: 1 });
      await store.open();
      left = failing;
      const error = await call(store).then(
        () => undefined,
        (error: unknown) => error,
      );
      if (left > 0) return expect([error, failing > 3]).toEqual([undefined, true]);
      expect(error, `change ${failing}`).toEqual(code('DISK_FAILED'));
      expect(store.failure).toBe(error);
      await expect(async () => call(store)).rejects.toBe(error);
      device.crash(() => 0);
      const { lastZxid } = await storeOn(device).open();
      expect(compareZxid(lastZxid, { epoch: 1, counter: 2 })).toBeGreaterThanOrEqual(0);
    }
  });

  it.each(['write', 'sync', 'syncFolder', 'remove'])(
    'in a %s for a larger segment fails the append that needs it',
    async (failing) => {
      const { device, fail } = fallible();
      const { store } = await openAndRead(device);
      await store.append([pattern(10, 1)]);
      await new Promise(setImmediate);
      fail(({ kind }) => (kind === failing ? 'EIO' : undefined));
      await expect(store.append([pattern(5000, 1)])).rejects.toEqual(code('DISK_FAILED'));
      expect(store.failure).toEqual(code('DISK_FAILED'));
    },
  );

  it.each([10, 1500])('during preallocation fails a later write of %i bytes', async (bytes) => {
    const { device, fail } = fallible();
    const { store } = await openAndRead(device);
    fail(({ kind }) => (kind === 'rename' ? (fail(undefined), 'EIO') : undefined));
    await store.append([new Uint8Array(1000)]);
    // The large write needs the next segment, and so waits for the preallocation itself.
    if (bytes === 10) await new Promise(setImmediate);
    await expect(store.append([new Uint8Array(bytes)])).rejects.toEqual(code('DISK_FAILED'));
    expect(store.failure).toEqual(code('DISK_FAILED'));
  });

  it.each(['ENOSPC', 'EIO'])('%s within allocated space is fatal, because a part may be written', async (fault) => {
    const { device, fail } = fallible();
    const { store } = await openAndRead(device);
    fail(() => fault);
    await expect(store.append([pattern(10, 1)])).rejects.toMatchObject({ code: 'DISK_FAILED', cause: { code: fault } });
    expect(store.failure?.message.includes('space')).toBe(fault === 'ENOSPC');
  });

  it.each([
    ['EIO', 1],
    ['EPERM', 2],
  ])(
    '%s in the rename of snapshot %i is fatal, because no reader of snapshot 1 explains it',
    async (fault, counter) => {
      const { device, fail } = fallible();
      const { store } = await openAndRead(device);
      await store.saveSnapshot({ epoch: 1, counter: 1 }, []);
      fail(({ kind }) => (kind === 'rename' ? fault : undefined));
      await expect(store.saveSnapshot({ epoch: 1, counter }, [])).rejects.toEqual(code('DISK_FAILED'));
    },
  );

  it('while reading the log is reported as LOG_DAMAGED', async () => {
    const { device, fail } = fallible();
    const { store } = await openAndRead(device);
    await store.write({ blocks: new BlockMaker().several(3) });
    fail((operation) => (operation.kind === 'read' ? 'EIO' : undefined));
    await expect(store.read(ZXID_ZERO, 1000)).rejects.toMatchObject({ code: 'LOG_DAMAGED', exitCode: 4 });
  });

  it('while opening the store is reported as DISK_FAILED', async () => {
    const { device, fail } = fallible();
    await (await openAndRead(device)).store.close();
    fail((operation) => (operation.kind === 'read' ? 'EIO' : undefined));
    await expect(storeOn(device).open()).rejects.toMatchObject({ code: 'DISK_FAILED' });
  });
});

describe('bit rot while the store is open', () => {
  it('corruption in the log is detected when the block is read', async () => {
    const device = new MemoryDisk();
    const { store } = await openAndRead(device);
    await store.write({ blocks: new BlockMaker().several(3, { payloadBytes: 100 }) });
    device.flipBit(`${DIRECTORY}/log-00000000000001.zkl`, 1024 + 64 + 100, 3);
    await expect(store.read(ZXID_ZERO, 1000)).rejects.toMatchObject({ code: 'LOG_DAMAGED' });
  });

  it('in a snapshot is detected, and the next start falls back to the older snapshot', async () => {
    const device = new MemoryDisk();
    const { store } = await openAndRead(device, { logRetainedBytes: 1_000_000 });
    const maker = new BlockMaker();
    await store.write({ blocks: maker.several(3) });
    const older = maker.last;
    await store.saveSnapshot(older, [pattern(100_000, 1)]);
    await store.write({ blocks: maker.several(3) });
    await store.saveSnapshot(maker.last, [pattern(100_000, 2)]);
    const path = device.files.findLast((file) => file.includes('snapshot-')) as string;
    device.flipBit(path, 80_000, 1);
    const reader = await store.openSnapshot();
    const read = async (): Promise<void> => {
      for await (const _ of reader?.chunks ?? []);
    };
    await expect(read()).rejects.toMatchObject({ code: 'SNAPSHOT_DAMAGED' });
    await store.close();
    const { recovered } = await openAndRead(device);
    expect(recovered).toMatchObject({ snapshotZxid: older, lastZxid: maker.last, damage: undefined });
  });
});

describe('appending blocks', () => {
  it('takes exactly one disk write, and no other operation', async () => {
    const operations: string[] = [];
    // Ignore the next segment, which is preallocated in the background under a temporary name.
    const device = new MemoryDisk({
      fault: ({ kind, path }) => (path.endsWith('.tmp') ? undefined : void operations.push(kind)),
    });
    const { store } = await openAndRead(device, { segmentBytes: 1_000_000, cacheBytes: 1_000_000 });
    operations.length = 0;
    const maker = new BlockMaker();
    await store.write({ blocks: maker.several(1) });
    await store.write({ blocks: maker.several(50, { payloadBytes: 2000 }) });
    await store.write({ blocks: [], truncateTo: maker.last });
    await store.read(ZXID_ZERO, 10);
    expect(operations).toEqual(['write', 'write']);
  });
});

it('close() abandons the preallocation of the next segment, and removes its file', async () => {
  let pieces = 0;
  const device = new MemoryDisk({
    fault: ({ kind, path }) => void (kind === 'write' && path.endsWith('.tmp') && (pieces += 1)),
  });
  const { store } = await openAndRead(device, { segmentBytes: 8 << 20 });
  pieces = 0;
  await store.write({ blocks: [new BlockMaker().next()] });
  await store.close();
  expect(pieces).toBeLessThan(4);
  expect(device.files.filter((path) => path.endsWith('.tmp'))).toEqual([]);
});

it('one segment is preallocated as the log grows, so a rollover needs no free space', async () => {
  const device = new MemoryDisk();
  const segmentBytes = 600_000;
  const { store } = await openAndRead(device, { segmentBytes });
  const segmentsAfter = async (bytes: number): Promise<number> => {
    await store.append([new Uint8Array(bytes)]);
    await new Promise(setImmediate);
    return store.sizeBytes / segmentBytes;
  };
  expect([await segmentsAfter(10), await segmentsAfter(10)]).toEqual([1, 1]);
  expect([await segmentsAfter(500_000), await segmentsAfter(10), await segmentsAfter(90_000)]).toEqual([2, 2, 2]);
  device.capacityBytes = device.usedBytes;
  expect(await segmentsAfter(20_000)).toBe(2);
  device.capacityBytes = Infinity;
  expect(await segmentsAfter(100_000)).toBe(2);
  // This write needs the next segment before the log has grown enough to complete it.
  expect(await segmentsAfter(500_000)).toBe(3);
  await store.close();
});

it('a block of many megabytes replaces the preallocated segment with a larger one', { tags: 'slow' }, async () => {
  const device = new MemoryDisk();
  const { store } = await openAndRead(device);
  await store.append([pattern(10, 1)]);
  const lastZxid = await store.append([new Uint8Array(8 << 20)]);
  await store.close();
  expect(device.files).not.toContain(`${DIRECTORY}/log-00000000000002.zkl`);
  expect(await storeOn(device).open()).toMatchObject({ lastZxid, damage: undefined });
});
