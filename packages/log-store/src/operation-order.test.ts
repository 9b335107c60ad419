import { Readable } from 'node:stream';
import { encodeSnapshotPrefix, ZXID_ZERO } from '@zkl/consensus';
import { BlockMaker, pattern, sampleMemberList } from '@zkl/consensus/testing';
import { expect, it } from 'vitest';
import { DAMAGE_FILE, DAMAGED_DIRECTORY, HARD_STATE_FILE_BYTES } from './base/format.ts';
import { writeIdentity } from './directory/identity.ts';
import { MemoryDisk } from './disk/memory-disk.ts';
import { DIRECTORY, fillDirectory, openAndRead, storeOn } from './testing/test-store.ts';
import { StrictDisk } from './testing/test-strict-disk.ts';

it.each(['with', 'without'])('each call of a store %s an identity is durable when it resolves', async (identity) => {
  const device = new MemoryDisk();
  const disk = new StrictDisk(device);
  const store = storeOn(device, { disk });
  const maker = new BlockMaker();
  await disk.check(store.open());
  if (identity === 'with') await writeIdentity(disk, DIRECTORY, { clusterId: 'orders', serverId: 1 });
  await disk.check(store.write({ blocks: [], hardState: { acceptedEpoch: 1, currentEpoch: 1 } }));
  for (let round = 0; round < 8; round++) {
    await disk.check(store.write({ blocks: [maker.next({ payloadBytes: 1200 })] }));
    await disk.check(store.saveSnapshot(maker.last, [pattern(60, round)]));
  }
  expect(device.files.join()).not.toContain('log-00000000000001');
  maker.goOnFrom({ epoch: 1, counter: 7 });
  await disk.check(store.write({ truncateTo: maker.last, blocks: [] }));
  await disk.check(store.note({ history: '9f0c' }));
  await disk.check(store.noteDamage('a bad sector'));
  await disk.check(store.write({ blocks: [], repaired: true }));
  // The first member list raises the format, whether it is in a block or in a snapshot.
  const list = sampleMemberList(3);
  if (identity === 'with') await disk.check(store.write({ blocks: [maker.nextMembers(list)] }));

  const replaced = ['/log-', '/snapshot-'].map((name) => device.files.find((path) => path.includes(name)));
  const zxid = { epoch: 2, counter: 1 };
  await disk.check(store.installSnapshot(zxid, Readable.from([encodeSnapshotPrefix({ zxid, list })])));
  for (const path of replaced) expect(device.files).not.toContain(path);
  const data = device.files.filter((path) => path.endsWith('.zkl'));
  expect(store.sizeBytes).toBe(data.reduce((sum, path) => sum + device.contents(path).byteLength, 0));
  expect(store.notes.has('format')).toBe(identity === 'without');
  await disk.check(store.setAside('another history', identity === 'with' ? 'a lost promise' : undefined));
  await disk.check(store.close());

  const emptied = storeOn(device, { disk });
  await disk.check(emptied.open());
  expect(emptied.notes.size).toBe(0);
  await disk.check(emptied.close());
  expect(disk.openFiles).toEqual([]);
});

it('a first snapshot durably replaces all segments, and the cached blocks', async () => {
  const device = new MemoryDisk();
  const disk = new StrictDisk(device);
  const { store } = await openAndRead(device, { disk, cacheBytes: 3000 });
  await disk.check(store.write({ blocks: new BlockMaker().several(3, { payloadBytes: 1000 }) }));
  const maker = new BlockMaker({ epoch: 1, counter: 1 });
  await disk.check(store.installSnapshot(maker.last, Readable.from([])));
  expect(store.sizeBytes).toBe(device.usedBytes - HARD_STATE_FILE_BYTES);
  await disk.check(store.write({ blocks: [maker.next({ epoch: 2 })] }));
  expect(await store.read({ epoch: 1, counter: 1 })).toMatchObject({ blocks: [{ epoch: 2 }] });
  expect(store.format).toBe(1);
});

it('a snapshot with a member list is not installed unless the format was raised', async () => {
  const device = new MemoryDisk({ fault: ({ path }) => (path.endsWith('history.tmp') ? 'ENOSPC' : undefined) });
  const { store } = await openAndRead(device);
  const chunks = Readable.from([encodeSnapshotPrefix({ zxid: ZXID_ZERO, list: sampleMemberList(3) })]);
  await expect(store.installSnapshot(ZXID_ZERO, chunks)).rejects.toMatchObject({ code: 'DISK_FULL' });
  expect(await store.openSnapshot()).toBeUndefined();
});

it.each(['saveSnapshot', 'installSnapshot'] as const)(
  'a failed %s leaves no file, and ends its source',
  async (method) => {
    const device = new MemoryDisk();
    const disk = new StrictDisk(device);
    const { store } = await openAndRead(device, { disk });
    const prefix = encodeSnapshotPrefix({ zxid: ZXID_ZERO, list: sampleMemberList(3) });
    await expect(disk.check(store[method](ZXID_ZERO, Readable.from([prefix.subarray(0, -1)])))).rejects.toThrow(
      'member list',
    );
    device.capacityBytes = device.usedBytes + 1000;
    let hasEnded = false;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      try {
        yield* [pattern(5000, 1), pattern(5000, 2)];
      } finally {
        await new Promise(setImmediate);
        hasEnded = true;
      }
    }
    await expect(disk.check(store[method](ZXID_ZERO, chunks()))).rejects.toMatchObject({ code: 'DISK_FULL' });
    expect([hasEnded, store.failure]).toEqual([true, undefined]);
    expect([...device.files, ...disk.openFiles].filter((path) => path.includes('snapshot'))).toEqual([]);
    await store.append([pattern(10, 1)]);
  },
);

it('the files of earlier damage are deleted before new damage is recorded', async () => {
  const completed: string[] = [];
  const earlier = `${DIRECTORY}/${DAMAGED_DIRECTORY}/earlier`;
  const device = new MemoryDisk({
    schedule({ kind, path }, run) {
      // The deletion is slow, so everything that does not wait for it completes first.
      const defer: (callback: () => void) => unknown = path === earlier ? setImmediate : queueMicrotask;
      defer(() => {
        if (kind === 'remove' || kind === 'write') completed.push(path);
        run();
      });
    },
  });
  await fillDirectory(device);
  await device.attach().makeFolder(`${DIRECTORY}/${DAMAGED_DIRECTORY}`);
  device.plant(earlier, pattern(10, 1));
  for (const path of device.files) if (path.includes('/log-')) device.plant(path, pattern(4096, 1));
  completed.length = 0;

  const store = storeOn(device);
  await store.open();
  await store.close();
  const marker = `${DIRECTORY}/${DAMAGE_FILE}`;
  expect(device.files).toContain(marker);
  expect(device.files).not.toContain(earlier);
  expect(completed.find((path) => path === earlier || path.startsWith(marker))).toBe(earlier);
});
