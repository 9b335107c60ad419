import { BlockMaker } from '@zkl/consensus/testing';
import { describe, expect, it } from 'vitest';
import type { Disk, DiskFile } from './disk/disk.ts';
import { SEGMENT_HEADER_BYTES } from './base/format.ts';
import type { DiskOperation } from './disk/disk-operation.ts';
import { MemoryDisk } from './disk/memory-disk.ts';
import { openAndRead, storeOn } from './testing/test-store.ts';

/** A random source for `crash` that loses everything that is not durable. */
const NOTHING_KEPT = (): number => 0;
/** A random source for `kill` with which every write in progress reaches the page cache. */
const ALL_CACHED = (): number => 0.9;

describe('data that a killed process left only in the page cache', () => {
  it('an interrupted write that recovery finds is made durable', async () => {
    const device = new MemoryDisk({ schedule: (operation, run) => hold(operation) || queueMicrotask(run) });
    let isHeld = false;
    const hold = (operation: DiskOperation): boolean => isHeld && operation.kind === 'write';
    const maker = new BlockMaker();
    const { store } = await openAndRead(device);
    await store.write({ blocks: maker.several(2) });
    isHeld = true;
    void store.write({ blocks: maker.several(3) });
    await new Promise(setImmediate);
    isHeld = false;
    device.kill(ALL_CACHED);
    const { recovered } = await openAndRead(device);
    expect(recovered.lastZxid).toEqual(maker.last);
    device.crash(NOTHING_KEPT);
    expect((await openAndRead(device)).recovered).toEqual(recovered);
  });

  it('a failed write that recovery finds is made durable', async () => {
    let fault: string | undefined;
    const device = new MemoryDisk({ fault: ({ kind }) => (kind === 'write' ? fault : undefined) });
    const maker = new BlockMaker();
    const { store } = await openAndRead(device);
    await store.write({ blocks: maker.several(2) });
    // Once the next segment is preallocated, the last frame is not in the last file.
    await new Promise(setImmediate);
    fault = 'EIO';
    await expect(store.write({ blocks: maker.several(3) })).rejects.toMatchObject({ code: 'DISK_FAILED' });
    fault = undefined;
    device.kill();
    const { recovered } = await openAndRead(device);
    expect(recovered.lastZxid).toEqual(maker.last);
    device.crash(NOTHING_KEPT);
    expect((await openAndRead(device)).recovered).toEqual(recovered);
  });

  it('a segment whose directory entry was not synced keeps later writes across a power failure', async () => {
    let isHeld = false;
    const device = new MemoryDisk({
      schedule: ({ kind }, run) => {
        if (!isHeld || kind !== 'syncFolder') queueMicrotask(run);
      },
    });
    const maker = new BlockMaker();
    const { store } = await openAndRead(device);
    const segments = device.files.length;
    isHeld = true;
    // This write makes the store start to preallocate the next segment in the background.
    await store.write({ blocks: [maker.next({ payloadBytes: 1_400 })] });
    await new Promise(setImmediate);
    expect(device.files.length).toBeGreaterThan(segments);
    isHeld = false;
    device.kill();
    const next = await openAndRead(device);
    const later = new BlockMaker(next.recovered.lastZxid);
    await next.store.write({ blocks: [later.next({ payloadBytes: 600 })] });
    device.crash(NOTHING_KEPT);
    expect((await openAndRead(device)).recovered.lastZxid).toEqual(later.last);
  });

  it('recovery fails, and overwrites nothing, if rereading the last frame returns other data', async () => {
    const device = new MemoryDisk();
    const maker = new BlockMaker();
    const { store } = await openAndRead(device);
    await store.write({ blocks: maker.several(2) });
    await store.write({ blocks: maker.several(2) });
    device.kill();
    const whole = device.attach();
    /** Simulate a misdirected read: rereading the last frame returns data from another offset. */
    const misdirected: Disk = {
      ...whole,
      open: async (path, mode) => {
        const file = await whole.open(path, mode);
        if (mode !== 'durable' || !path.includes('/log-')) return file;
        return fileThat(file, (target, position) => file.read(target, position + 512));
      },
    };
    await expect(storeOn(device, { disk: misdirected }).open()).rejects.toMatchObject({ code: 'DISK_FAILED' });
    device.kill();
    expect((await openAndRead(device)).recovered.lastZxid).toEqual(maker.last);
  });
});

it.each([512, 1_024])(
  'a segment read that is misdirected by %i bytes is reported as damage, not as an empty log',
  async (distance) => {
    const device = new MemoryDisk();
    const maker = new BlockMaker();
    const { store } = await openAndRead(device);
    await store.write({ blocks: maker.several(2) });
    device.kill();
    const whole = device.attach();
    const misdirected: Disk = {
      ...whole,
      open: async (path, mode) => {
        const file = await whole.open(path, mode);
        if (mode !== 'read' || !path.includes('/log-')) return file;
        const isWhole = (target: Uint8Array): boolean => target.byteLength > SEGMENT_HEADER_BYTES;
        return fileThat(file, (target, position) => file.read(target, position + (isWhole(target) ? distance : 0)));
      },
    };
    expect((await storeOn(device, { disk: misdirected }).open()).damage).toContain('header');
  },
);

function fileThat(file: DiskFile, read: DiskFile['read']): DiskFile {
  return {
    read,
    size: () => file.size(),
    write: (source, position) => file.write(source, position),
    sync: () => file.sync(),
    truncate: (size) => file.truncate(size),
    close: () => file.close(),
  };
}
