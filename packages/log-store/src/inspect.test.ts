import { ZXID_ZERO } from '@zkl/consensus';
import { BlockMaker } from '@zkl/consensus/testing';
import { describe, expect, it } from 'vitest';
import { inspectFolder } from './inspect.ts';
import { MemoryDisk } from './disk/memory-disk.ts';
import { fillDirectory, DIRECTORY, openAndRead } from './testing/test-store.ts';

async function filled(): Promise<MemoryDisk> {
  const device = new MemoryDisk();
  await fillDirectory(device);
  return device;
}

describe('inspectFolder', () => {
  it('lists the segments, snapshots and hard state, without changing any file', async () => {
    const device = await filled();
    const contents = (): string[] =>
      device.files.map((path) => `${path} ${Buffer.from(device.contents(path)).toString('base64')}`);
    const before = contents();
    const found = await inspectFolder(DIRECTORY, { disk: device.attach() });
    expect(contents()).toEqual(before);
    expect(found).toMatchObject({
      identity: undefined,
      hardState: { acceptedEpoch: 2, currentEpoch: 2 },
      lastZxid: { epoch: 2, counter: 14 },
      notedDamage: undefined,
      faults: [],
      temporary: [],
    });
    expect(found.hardStateSlots).toHaveLength(2);
    expect(found.snapshots.map(({ state, zxid }) => [state, zxid.epoch, zxid.counter])).toEqual([
      ['whole', 2, 4],
      ['whole', 1, 4],
    ]);
    expect(found.segments.every(({ tail }) => tail === 'clean')).toBe(true);
    expect(found.segments.reduce((sum, { writes }) => sum + writes, 0)).toBeGreaterThanOrEqual(14);
  });

  it('reports a damaged segment with its file name and offset', async () => {
    const device = await filled();
    const path = device.files.find((file) => file.includes('/log-')) as string;
    device.flipBit(path, 1024 + 80, 2);
    const found = await inspectFolder(DIRECTORY, { disk: device.attach() });
    expect(found.segments[0]).toMatchObject({
      name: path.slice(DIRECTORY.length + 1),
      tail: 'damaged',
      tailOffset: 1024,
      reason: expect.stringContaining('1024') as string,
    });
    expect(found.faults[0]).toMatch('offset 1024');
  });

  it('counts what a segment holds, and reports its blocks and truncations in order', async () => {
    const device = new MemoryDisk();
    const { store } = await openAndRead(device);
    await store.write({ blocks: new BlockMaker().several(1) });
    await store.write({ truncateTo: ZXID_ZERO, blocks: new BlockMaker().several(2, { epoch: 2, count: 3 }) });
    await store.close();
    const events: unknown[] = [];
    const { segments } = await inspectFolder(DIRECTORY, {
      disk: device.attach(),
      onBlock: ({ epoch }) => events.push(epoch),
      onTruncate: (to) => events.push(to),
    });
    expect(events).toEqual([1, ZXID_ZERO, 2, 2]);
    expect(segments[0]).toMatchObject({
      frames: 2,
      blocks: 3,
      writes: 7,
      first: { epoch: 1, counter: 1 },
      last: { epoch: 2, counter: 6 },
      epochs: [1, 2],
    });
  });

  it('reports a corrupt identity, and a hard state that is missing or corrupt', async () => {
    const device = new MemoryDisk();
    device.plant(`${DIRECTORY}/lock`, Buffer.from('x'));
    expect((await inspectFolder(DIRECTORY, { disk: device.attach() })).faults).toEqual([]);
    device.plant(`${DIRECTORY}/meta`, Buffer.from('x'));
    const faults = ['meta', 'hard-state'].map((name): unknown => expect.stringContaining(name));
    expect(await inspectFolder(DIRECTORY, { disk: device.attach() })).toMatchObject({ faults, hardState: undefined });
    device.plant(`${DIRECTORY}/hard-state`, Buffer.from('x'));
    expect((await inspectFolder(DIRECTORY, { disk: device.attach() })).hardStateSlots).toEqual([undefined, undefined]);
    const disk = device.fork({ fault: ({ path }) => (path.endsWith('meta') ? 'EIO' : undefined) }).attach();
    await expect(inspectFolder(DIRECTORY, { disk })).rejects.toMatchObject({ code: 'DISK_FAILED' });
  });

  it('finds damage in any snapshot, not only in the newest', async () => {
    const device = await filled();
    const oldest = device.files.find((file) => file.includes('/snapshot-')) as string;
    device.flipBit(oldest, 100, 2);
    const { snapshots, faults } = await inspectFolder(DIRECTORY, { disk: device.attach() });
    expect(snapshots.map(({ state }) => state)).toEqual(['whole', 'damaged']);
    expect(faults).toEqual([]);
  });
});
