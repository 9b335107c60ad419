import { digest, pattern } from '@zkl/consensus/testing';
import { expect, it } from 'vitest';
import { snapshotName } from '../base/format.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { inspectFolder } from '../inspect.ts';
import { DIRECTORY, openAndRead, readSnapshot } from '../testing/test-store.ts';
import { StrictDisk } from '../testing/test-strict-disk.ts';

const ZXID = { epoch: 1, counter: 1 };
const PATH = `${DIRECTORY}/${snapshotName(ZXID)}`;
const CHUNKS = [pattern(5000, 1), pattern(5000, 2)];
/** The offsets in a file with two blocks. */
const [FIRST, SECOND, FOOTER] = [64, 5072, 10_080];

async function saved({ epoch = 1, counter = 1, salt = [1, 2] } = {}) {
  const device = new MemoryDisk();
  let draws = 0;
  const { store } = await openAndRead(device, { random: () => salt[draws++ % 2]! });
  await store.saveSnapshot({ epoch, counter }, CHUNKS);
  return { device, bytes: device.contents(`${DIRECTORY}/${snapshotName({ epoch, counter })}`) };
}

async function expectDamaged(...parts: Uint8Array[]): Promise<void> {
  const device = new MemoryDisk();
  device.plant(PATH, Buffer.concat(parts));
  const disk = new StrictDisk(device);
  expect((await disk.check(inspectFolder(DIRECTORY, { disk }))).snapshots).toMatchObject([{ state: 'damaged' }]);
  expect(disk.openFiles).toEqual([]);
}

it.each([0, 12, FIRST, FIRST + 3, FIRST + 4, SECOND + 1, FOOTER - 1, FOOTER, FOOTER + 48])(
  'a snapshot with a flipped bit at offset %i is damaged',
  async (at) => {
    const { bytes } = await saved();
    await expectDamaged(bytes.with(at, bytes[at]! ^ 0x40));
  },
);

it.each([[[0, 1, 3]], [[0, 2, 1, 3]], [[0, 1, 2]]])(
  'a snapshot with the parts %j of four is damaged',
  async (order) => {
    const { bytes } = await saved();
    const starts = [0, FIRST, SECOND, FOOTER];
    await expectDamaged(...order.map((part) => bytes.subarray(starts[part], starts[part + 1])));
  },
);

it.each([{ epoch: 2 }, { counter: 2 }, { salt: [1, 7] }, { salt: [7, 2] }])(
  'a snapshot with parts of one with %j is damaged',
  async (difference) => {
    const [own, other] = [(await saved()).bytes, (await saved(difference)).bytes];
    await expectDamaged(own.subarray(0, FOOTER), other.subarray(FOOTER));
    if (difference.salt === undefined) await expectDamaged(other);
    else await expectDamaged(own.subarray(0, SECOND), other.subarray(SECOND, FOOTER), own.subarray(FOOTER));
  },
);

it.each([0, FIRST])('a snapshot that the disk cannot read at offset %i is damaged', async (at) => {
  const { device } = await saved();
  const inspect = (code: string) => {
    const failing = device.fork({
      fault: ({ path, position }) => (path === PATH && position === at ? code : undefined),
    });
    return inspectFolder(DIRECTORY, { disk: failing.attach() });
  };
  expect((await inspect('EIO')).snapshots).toMatchObject([{ state: 'damaged' }]);
  await expect(inspect('ENOMEM')).rejects.toMatchObject({ code: 'DISK_FAILED' });
});

it.each([
  ['one byte', [0, 1, 0]],
  ['sizes around the limits of a block', [4095, 4096, 1, 4097, 65_536, 65_537]],
  ['more than one read, in small chunks', Array<number>(300).fill(4000)],
])('a snapshot of %s is read as it was written', async (_, sizes) => {
  const device = new MemoryDisk();
  const disk = new StrictDisk(device);
  const { store } = await openAndRead(device, { disk });
  const buffer = Buffer.alloc(Math.max(...sizes));
  function* chunks(): Generator<Uint8Array> {
    for (const [at, size] of sizes.entries()) yield buffer.fill(at).subarray(0, size);
  }
  await disk.check(store.saveSnapshot(ZXID, chunks()));
  const state = digest(Buffer.concat(sizes.map((size, at) => Buffer.alloc(size, at))));
  expect(await disk.check(readSnapshot(store))).toEqual({ zxid: ZXID, state });
  expect(disk.openFiles).not.toContain(PATH);
});
