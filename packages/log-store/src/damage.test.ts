import { compareZxid } from '@zkl/consensus';
import { BlockMaker, type ComparableBlock } from '@zkl/consensus/testing';
import { sample } from '@zkl/dev-tools/sample';
import { describe, expect, it } from 'vitest';
import { HARD_STATE_FILE, sequenceOf, SEGMENT_HEADER_BYTES, snapshotZxidOf } from './base/format.ts';
import { MemoryDisk } from './disk/memory-disk.ts';
import { Tally } from './testing/crash-outcome-tally.ts';
import { type Contents, fillDirectory, DIRECTORY, openAndRead } from './testing/test-store.ts';

/** An odd stride still flips each of the eight bits. */
const STRIDE = Math.ceil(9 / sample(1, 1, 9)) | 1;
/** Zeroed space is sampled more sparsely. */
const ZERO_STRIDE = Math.ceil(13 / sample(1));

describe('one flipped bit', () => {
  it(
    'in any file is harmless or reported as damage, and never yields wrong data',
    { tags: 'slow', timeout: 3_600_000 },
    async () => {
      const device = new MemoryDisk();
      const before = await fillDirectory(device);
      const tally = new Tally();
      for (const path of device.files) {
        const bytes = device.contents(path);
        for (let at = 0; at < bytes.byteLength; at += STRIDE) {
          if (bytes[at] === 0 && at % ZERO_STRIDE !== 0) continue;
          const copy = device.fork();
          copy.flipBit(path, at, at % 8);
          const outcome = await recoverAndCheck(copy, before, `${path} at ${at}`);
          tally.add(path.replace(/.*\/|-.*/g, ''), outcome);
        }
      }
      // Both outcomes must occur, or the test would pass without checking anything.
      expect(tally.of('log', 'refused')).toBeGreaterThan(1000 / STRIDE);
      expect(tally.of('log', 'same')).toBeGreaterThan(100 / STRIDE);
      expect(tally.of('hard', 'refused')).toBe(0);
      expect(tally.of('snapshot', 'same')).toBeGreaterThan(100 / STRIDE);
    },
  );

  it('in each of the two hard state copies is reported as damage', async () => {
    const device = new MemoryDisk();
    await fillDirectory(device);
    device.flipBit(`${DIRECTORY}/${HARD_STATE_FILE}`, 17, 0);
    device.flipBit(`${DIRECTORY}/${HARD_STATE_FILE}`, 4096 + 20, 0);
    const { recovered } = await openAndRead(device);
    expect(recovered.damage).toMatch('hard-state');
    // The recovered promise must be at least the highest epoch in the log.
    expect(recovered.hardState.acceptedEpoch).toBe(2);
  });
});

/**
 * Recovers a corrupted disk and checks the result. Returns `same` if nothing was lost. Returns
 * `refused` if damage is reported, persists across a restart, and the remaining data is correct.
 */
async function recoverAndCheck(device: MemoryDisk, before: Contents, where: string): Promise<'same' | 'refused'> {
  const { recovered, blocks, snapshot, store } = await openAndRead(device);
  const truth = new Set(before.blocks.map((block) => JSON.stringify(block)));
  // A damaged log may end before its truncation record, and so with the truncated blocks of epoch
  // 1.
  const wasCut = (block: ComparableBlock): boolean =>
    block.epoch === 1 && block.firstCounter > 4 && recovered.damage !== undefined;
  const wrong = blocks.filter((block) => !wasCut(block) && !truth.has(JSON.stringify(block)));
  if (wrong.length > 0) expect(wrong, where).toEqual([]);
  if (recovered.damage === undefined) {
    expect({ ...recovered, firstZxid: 0, snapshotZxid: 0 }, where).toEqual({
      ...before.recovered,
      firstZxid: 0,
      snapshotZxid: 0,
    });
    // The state must be recoverable, from an intact snapshot or from the start of the log.
    const start = recovered.snapshotZxid ?? { epoch: 0, counter: 0 };
    expect(compareZxid(recovered.firstZxid, start), where).toBeLessThanOrEqual(0);
    await store.close();
    return 'same';
  }
  if (snapshot !== undefined && compareZxid(snapshot.zxid, before.snapshot?.zxid ?? snapshot.zxid) === 0) {
    expect(snapshot, where).toEqual(before.snapshot);
  }
  await store.close();
  const again = await openAndRead(device);
  expect(again.recovered.damage, where).toBeDefined();
  expect(again.recovered.lastZxid, where).toEqual(recovered.lastZxid);
  await again.store.write({ blocks: [], repaired: true });
  await again.store.close();
  const repaired = await openAndRead(device);
  expect(repaired.recovered.damage, where).toBeUndefined();
  await repaired.store.close();
  return 'refused';
}

describe('a log that ends early', () => {
  /** Cuts off the last non-empty segment at every byte, by shortening the file or by zeroing it. */
  it.each(['cut', 'zeroed'] as const)(
    'is recovered when it is %s at any byte, and loses only the torn tail',
    { tags: 'slow' },
    async (how) => {
      const device = new MemoryDisk();
      const before = await fillDirectory(device);
      const path = device.files.findLast(
        (file) =>
          sequenceOf(file.slice(DIRECTORY.length + 1)) !== undefined &&
          device.contents(file)[SEGMENT_HEADER_BYTES] !== 0,
      ) as string;
      const bytes = device.contents(path);
      let shortest = before.blocks.length;
      for (let at = bytes.byteLength; at >= SEGMENT_HEADER_BYTES; at -= STRIDE) {
        const copy = device.fork();
        copy.plant(path, how === 'cut' ? bytes.slice(0, at) : Uint8Array.from(bytes).fill(0, at));
        const { recovered, blocks, store } = await openAndRead(copy);
        expect(recovered.damage, `at ${at}`).toBeUndefined();
        expect(blocks).toEqual(before.blocks.slice(0, blocks.length));
        // Each step, which is shorter than a block, loses at most one more block.
        expect(blocks.length).toBeLessThanOrEqual(shortest);
        expect(blocks.length).toBeGreaterThanOrEqual(shortest - 1);
        shortest = blocks.length;
        await store.close();
      }
      expect(shortest).toBeLessThan(before.blocks.length - 3);
    },
  );

  it('is reported as damage if the hard state records that it was longer', async () => {
    const device = new MemoryDisk();
    const { store } = await openAndRead(device);
    const maker = new BlockMaker();
    await store.write({ blocks: maker.several(3) });
    await store.write({ blocks: [], hardState: { acceptedEpoch: 1, currentEpoch: 1 } });
    await store.close();
    const path = `${DIRECTORY}/log-00000000000001.zkl`;
    device.plant(path, device.contents(path).slice(0, SEGMENT_HEADER_BYTES + 100));
    expect((await openAndRead(device)).recovered.damage).toMatch('known to have been durable');
  });
});

describe('a frame in the middle of the last segment', () => {
  /** Creates a log of one segment with two writes, each larger than a sector. */
  async function twoWrites(): Promise<MemoryDisk> {
    const device = new MemoryDisk();
    const { store } = await openAndRead(device);
    const maker = new BlockMaker();
    await store.write({ blocks: [maker.next({ payloadBytes: 700 })] });
    await store.write({ blocks: [maker.next({ payloadBytes: 700 })] });
    await store.close();
    return device;
  }

  const path = `${DIRECTORY}/log-00000000000001.zkl`;
  const SECOND_AT = 1024 + 896;

  it.each([1024, 1280, 1408])(
    'with a zeroed sector at %i is reported as damage, because a later frame is intact',
    async (at) => {
      const device = await twoWrites();
      device.plant(path, device.contents(path).fill(0, at, at + 512));
      const { recovered } = await openAndRead(device);
      expect(recovered).toMatchObject({
        damage: expect.stringContaining('offset 1024') as string,
        lastZxid: { epoch: 0, counter: 0 },
      });
    },
  );

  it('that was overwritten by a misdirected later frame is reported as damage', async () => {
    const device = await twoWrites();
    const bytes = device.contents(path);
    const later = bytes.slice(SECOND_AT, SECOND_AT + 896);
    device.plant(path, bytes.fill(0, SEGMENT_HEADER_BYTES));
    expect((await openAndRead(device.fork())).recovered.damage).toBeUndefined();
    bytes.set(later, SEGMENT_HEADER_BYTES);
    device.plant(path, bytes);
    expect((await openAndRead(device)).recovered.damage).toMatch('another place');
  });
});

describe('a missing or misplaced part of the data', () => {
  it.each([
    'zeroed sector',
    'stale sector',
    'misdirected write',
    'missing segment',
    'missing hard state',
    'missing newest snapshot',
  ] as const)('%s is either reported as damage or loses nothing', async (what) => {
    const device = new MemoryDisk();
    const before = await fillDirectory(device);
    for (const copy of await corrupt(device, what)) await recoverAndCheck(copy, before, what);
  });
});

/** Returns copies of the disk, each corrupted in one place. */
async function corrupt(device: MemoryDisk, what: string): Promise<MemoryDisk[]> {
  const other = new MemoryDisk();
  await fillDirectory(other);
  const copies: MemoryDisk[] = [];
  const segments = device.files.filter((file) => file.includes('/log-'));
  const change = (path: string, edit: (bytes: Uint8Array) => Uint8Array | undefined): void => {
    const copy = device.fork();
    copy.plant(path, edit(copy.contents(path)));
    copies.push(copy);
  };
  if (what === 'missing hard state') change(`${DIRECTORY}/${HARD_STATE_FILE}`, () => undefined);
  if (what === 'missing newest snapshot') {
    const newest = device.files.findLast(
      (file) => snapshotZxidOf(file.slice(DIRECTORY.length + 1)) !== undefined,
    ) as string;
    change(newest, () => undefined);
  }
  if (what === 'missing segment') change(segments[0] as string, () => undefined);
  // Skip the last non-empty segment, where zeros are indistinguishable from a torn write.
  for (const path of segments.slice(0, 1)) {
    for (let at = SEGMENT_HEADER_BYTES; at + 512 <= device.contents(path).byteLength; at += 512) {
      if (what === 'zeroed sector') change(path, (bytes) => bytes.fill(0, at, at + 512));
      if (what === 'stale sector') change(path, (bytes) => (bytes.set(stale(other, path, at), at), bytes));
      if (what === 'misdirected write')
        change(path, (bytes) => bytes.copyWithin(at, SEGMENT_HEADER_BYTES, SEGMENT_HEADER_BYTES + 512));
    }
  }
  return copies;
}

/** Returns a stale sector: data that resembles the current contents, but fails their checksums. */
function stale(other: MemoryDisk, path: string, at: number): Uint8Array {
  const bytes = other.contents(path).slice(at, at + 512);
  for (let index = 0; index < bytes.byteLength; index += 97) bytes[index] = (bytes[index] ?? 0) ^ 0x55;
  return bytes;
}
