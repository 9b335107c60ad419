import { ZXID_ZERO } from '@zkl/consensus';
import { BlockMaker, pattern } from '@zkl/consensus/testing';
import { expect, it } from 'vitest';
import { segmentName } from '../base/format.ts';
import { readStoppedFolder } from '../directory/read-offline-data.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { inspectFolder } from '../inspect.ts';
import { DIRECTORY, openAndRead } from '../testing/test-store.ts';

const PATH = `${DIRECTORY}/${segmentName(1)}`;
/** The offsets in a segment with one frame. `SECTOR` is the last sector of the payload. */
const [HEADER, BODY, PAYLOAD, SECTOR, TRAILER, END] = [1024, 1088, 1144, 2048, 2560, 2592];

type Change = (bytes: Uint8Array) => Uint8Array;

const zero =
  (from: number, to?: number): Change =>
  (bytes) =>
    bytes.fill(0, from, to);
const flip =
  (at: number, bits = 1): Change =>
  (bytes) =>
    bytes.with(at, bytes[at]! ^ bits);
const copyHeader =
  (to: number): Change =>
  (bytes) =>
    bytes.copyWithin(to, HEADER, BODY);
const loseSector = zero(SECTOR, TRAILER);

async function withOneFrame(payload = pattern(TRAILER - PAYLOAD, 1), salts = [1, 2]) {
  const device = new MemoryDisk();
  const { store } = await openAndRead(device, { random: () => salts.shift() ?? 9 });
  await store.write({ blocks: [{ ...new BlockMaker().next(), payload }] });
  return { device, store };
}

async function tailAfter(device: MemoryDisk, changes: readonly Change[]): Promise<string | undefined> {
  for (const change of changes) device.plant(PATH, change(device.contents(PATH)));
  return (await inspectFolder(DIRECTORY, { disk: device.attach() })).segments[0]?.tail;
}

it.each<[string, string, Change[]]>([
  ['one stray bit after it', 'clean', [flip(3500)]],
  ['no trailer', 'clean', [zero(TRAILER)]],
  ['two stray bits in a byte after it', 'torn', [flip(3500, 3)]],
  ['two stray bytes after it', 'torn', [flip(3500), flip(3501)]],
  ['half a header', 'torn', [zero(HEADER + 30)]],
  ['no first sector', 'torn', [zero(HEADER, HEADER + 512)]],
  ['a lost sector', 'torn', [loseSector]],
  ['a lost sector and half a trailer', 'torn', [loseSector, zero(END - 1)]],
  ['a lost sector and data after it', 'damaged', [loseSector, flip(END, 3)]],
  ['a lost sector and a wrong magic number in the trailer', 'damaged', [loseSector, flip(TRAILER)]],
  ['a lost sector and a corrupt trailer', 'damaged', [loseSector, flip(TRAILER + 20)]],
  ['a lost sector and a misdirected write', 'damaged', [loseSector, copyHeader(1536)]],
  ['no first sector and a misdirected write', 'damaged', [copyHeader(4096 - 64), zero(HEADER, HEADER + 512)]],
  ['a corrupt payload', 'damaged', [flip(SECTOR)]],
  ['a body but no header', 'damaged', [zero(HEADER, BODY)]],
  ['a body but half a header', 'damaged', [zero(HEADER + 30, BODY)]],
  ['a wrong magic number', 'damaged', [flip(HEADER)]],
  ['a corrupt header and no body', 'damaged', [flip(HEADER + 56), zero(BODY)]],
])('a last write with %s is %s', async (_, tail, changes) => {
  expect(await tailAfter((await withOneFrame()).device, changes)).toBe(tail);
});

// A sector that was written with at most one bit set does not prove that the write was torn.
it.each([
  [[], 'damaged'],
  [[4], 'damaged'],
  [[6], 'torn'],
  [[4, 4], 'torn'],
])('a corrupt write with an empty sector that held only the bytes %j is %s', async (bytes, tail) => {
  const payload = pattern(TRAILER - PAYLOAD, 1).fill(0, SECTOR - PAYLOAD);
  payload.set(bytes, SECTOR - PAYLOAD);
  expect(await tailAfter((await withOneFrame(payload)).device, [loseSector, flip(PAYLOAD)])).toBe(tail);
});

it.each([
  [1, 7],
  [7, 2],
])('a frame of an earlier file with the salt %i, %i is damage', async (...salts) => {
  const stale = (await withOneFrame(undefined, salts)).device.contents(PATH).subarray(HEADER);
  const overwrite: Change = (bytes) => Buffer.concat([bytes.subarray(0, HEADER), stale]);
  expect(await tailAfter((await withOneFrame()).device, [overwrite])).toBe('damaged');
});

it.each<[string, Change]>([
  ['a corrupt header', flip(HEADER + 32)],
  ['a shortened file', (bytes) => bytes.subarray(0, SECTOR)],
  ['the header of another frame', (bytes) => bytes.copyWithin(HEADER, END + 32, END + 96)],
])('a read of an open store reports %s as damage', async (_, change) => {
  const { device, store } = await withOneFrame();
  await store.write({ blocks: new BlockMaker({ epoch: 1, counter: 1 }).several(1) });
  device.plant(PATH, change(device.contents(PATH)));
  await expect(store.read(ZXID_ZERO)).rejects.toMatchObject({ code: 'LOG_DAMAGED' });
});

it('no block is recovered from a torn write that also truncates', async () => {
  const device = new MemoryDisk();
  const { store } = await openAndRead(device);
  await store.write({ blocks: new BlockMaker().several(1) });
  await store.write({ truncateTo: ZXID_ZERO, blocks: new BlockMaker().several(2, { epoch: 2, payloadBytes: 600 }) });
  expect(await tailAfter(device, [zero(SECTOR)])).toBe('torn');
  expect(await readStoppedFolder(DIRECTORY, device.attach())).toMatchObject({ epochMax: 1 });
});
