import { posix } from 'node:path';
import { Readable } from 'node:stream';
import { ZXID_ZERO, type Zxid } from '@zkl/consensus';
import { BlockMaker, comparableBlock, digest, pattern } from '@zkl/consensus/testing';
import { beforeAll, expect, it } from 'vitest';
import { segmentName, snapshotName } from '../base/format.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';
import type { FileLogStore } from '../file-log-store.ts';
import { inspectFolder } from '../inspect.ts';
import { DIRECTORY, openAndRead, readBlocks, storeOn } from '../testing/test-store.ts';
import { StrictDisk } from '../testing/test-strict-disk.ts';
import { readStoppedFolder } from './read-offline-data.ts';

const zxidOf = (counter = 0): Zxid => (counter === 0 ? ZXID_ZERO : { epoch: 1, counter });
const log = (sequence: number): string => `${DIRECTORY}/${segmentName(sequence)}`;
const snapshot = (counter: number): string => `${DIRECTORY}/${snapshotName(zxidOf(counter))}`;
const HARD_STATE = `${DIRECTORY}/hard-state`;
const EARLIER = `${DIRECTORY}/damaged/earlier`;
const BLOCKS = new BlockMaker().several(12, { payloadBytes: 300 });
/** An offset within each of the four blocks of a segment. */
const [FIRST, SECOND, THIRD, FOURTH] = [1200, 1600, 2100, 2400];

/** Segments 1 to 3 hold two writes of two blocks each, and segment 4 is empty. */
const FILLED = new MemoryDisk();
beforeAll(async () => {
  const disk = new StrictDisk(FILLED);
  const { store } = await openAndRead(FILLED, { disk });
  await store.write({ blocks: [], hardState: { acceptedEpoch: 2, currentEpoch: 1 } });
  for (let at = 0; at < 12; at += 2) await disk.check(store.write({ blocks: BLOCKS.slice(at, at + 2) }));
  await store.close();
});

type Step = (device: MemoryDisk) => void | Promise<void>;

function run(call: (store: FileLogStore) => Promise<void>): Step {
  return async (device) => {
    const store = storeOn(device);
    await store.open();
    await call(store);
    await store.close();
  };
}

function edit(path: string, change: (bytes: Uint8Array) => Uint8Array | undefined): Step {
  return (device) => device.plant(path, change(device.contents(path)));
}

const plant =
  (path: string, text: string): Step =>
  (device) =>
    device.plant(path, Buffer.from(text));
const corrupt = (path: string, at: number): Step => edit(path, (bytes) => bytes.with(at, bytes[at]! ^ 0x11));
const tear = (path: string, from: number): Step => edit(path, (bytes) => bytes.fill(0, from));
const remove = (path: string): Step => edit(path, () => undefined);
const putBack =
  (path: string): Step =>
  (device) =>
    device.plant(path, FILLED.contents(path));
const save = (counter: number): Step => run((store) => store.saveSnapshot(zxidOf(counter), [pattern(60, 1)]));
const install = (counter: number): Step =>
  run((store) => store.installSnapshot(zxidOf(counter), Readable.from([pattern(60, 1)])));
/** Writes a hard state, which records where the log ends. */
const markEnd = run((store) => store.write({ blocks: [], hardState: { acceptedEpoch: 2, currentEpoch: 1 } }));
const restart = run(() => Promise.resolve());

interface Outcome {
  /** The counters of the recovered zxids. By default all blocks are kept, without a snapshot. */
  readonly first?: number;
  readonly last?: number;
  readonly snapshot?: number;
  readonly acceptedEpoch?: number;
  readonly isDamaged?: true;
  readonly notices?: number;
  /** The files of which `damaged` holds a copy. */
  readonly preserved?: readonly string[];
  readonly deleted?: readonly string[];
}

const CASES: [string, Step[], Outcome][] = [
  ['a clean stop', [markEnd], {}],
  ['an unfinished file', [plant(`${HARD_STATE}.tmp`, 'half')], { deleted: [`${HARD_STATE}.tmp`] }],
  ['a torn write', [tear(log(3), THIRD)], { last: 10, notices: 1 }],
  ['a torn write with a whole block', [tear(log(3), FOURTH)], { last: 11, notices: 1 }],
  ['a torn first write of a segment', [tear(log(3), FIRST)], { last: 8, notices: 1 }],
  ['a torn write without a next segment', [tear(log(3), THIRD), remove(log(4))], { last: 10, notices: 1 }],
  ['a torn write after a snapshot', [save(10), tear(log(3), FOURTH)], { first: 8, snapshot: 10, last: 11, notices: 1 }],
  [
    'a torn write before a snapshot',
    [save(12), tear(log(3), FOURTH)],
    { first: 12, snapshot: 12, notices: 1, deleted: [log(3)] },
  ],
  [
    'a corrupt write after a gap',
    [remove(log(2)), corrupt(log(3), SECOND)],
    { last: 4, isDamaged: true, preserved: [log(3)] },
  ],
  ['a torn write that was durable', [markEnd, tear(log(3), THIRD)], { last: 10, isDamaged: true, notices: 1 }],
  ['a torn write before whole ones', [tear(log(2), FOURTH)], { last: 7, isDamaged: true, preserved: [log(2), log(3)] }],
  [
    'two torn writes',
    [tear(log(2), THIRD), tear(log(3), FIRST)],
    { last: 6, isDamaged: true, preserved: [log(2), log(3)] },
  ],
  ['a corrupt last block', [markEnd, corrupt(log(3), FOURTH)], { last: 11, isDamaged: true, preserved: [log(3)] }],
  ['a corrupt first write', [corrupt(log(1), SECOND)], { last: 1, isDamaged: true, preserved: [1, 2, 3].map(log) }],
  [
    'two corrupt segments',
    [corrupt(log(2), THIRD), corrupt(log(3), FIRST)],
    { last: 6, isDamaged: true, preserved: [log(2), log(3)] },
  ],
  ['a corrupt copy of a segment header', [corrupt(log(2), 24)], {}],
  [
    'two corrupt copies of a segment header',
    [corrupt(log(3), 0), corrupt(log(3), 512 + 40)],
    { last: 8, isDamaged: true, preserved: [log(3)] },
  ],
  [
    'a segment under a wrong name',
    [(device) => device.plant(log(5), device.contents(log(4)))],
    { isDamaged: true, preserved: [log(5)] },
  ],
  ['a lost first segment', [remove(log(1))], { last: 0, isDamaged: true, preserved: [log(2), log(3)] }],
  ['the loss of all segments', [1, 2, 3, 4].map(log).map(remove), { last: 0, isDamaged: true }],
  ['lost last segments', [markEnd, remove(log(3)), remove(log(4))], { last: 8, isDamaged: true }],
  [
    'a lost segment before a truncation',
    [run((store) => store.write({ truncateTo: zxidOf(10), blocks: BLOCKS.slice(10) })), remove(log(3))],
    { last: 8, isDamaged: true, preserved: [log(4)] },
  ],
  ['a corrupt first hard state', [corrupt(HARD_STATE, 16)], { notices: 1 }],
  ['a corrupt second hard state', [corrupt(HARD_STATE, 4096)], { notices: 1 }],
  [
    'two corrupt hard states',
    [corrupt(HARD_STATE, 16), corrupt(HARD_STATE, 4096 + 16)],
    { acceptedEpoch: 1, isDamaged: true, preserved: [HARD_STATE] },
  ],
  ['a lost hard state', [remove(HARD_STATE)], { acceptedEpoch: 1, isDamaged: true }],
  [
    'the loss of all but a snapshot',
    [install(20), remove(HARD_STATE), remove(log(4))],
    { first: 20, snapshot: 20, last: 20, acceptedEpoch: 1, isDamaged: true },
  ],
  [
    'a corrupt snapshot that the log covers',
    [save(6), save(12), corrupt(snapshot(12), 100)],
    { first: 4, snapshot: 6, notices: 1, preserved: [snapshot(12)] },
  ],
  [
    'a corrupt snapshot that a later one covers',
    [install(20), plant(snapshot(15), 'half')],
    { first: 20, snapshot: 20, last: 20, notices: 1, preserved: [snapshot(15)] },
  ],
  [
    'a corrupt snapshot beyond the log',
    [save(2), plant(snapshot(15), 'half')],
    { snapshot: 2, isDamaged: true, notices: 1, preserved: [snapshot(15)] },
  ],
  [
    'a corrupt installed snapshot',
    [install(20), corrupt(snapshot(20), 100)],
    { last: 0, isDamaged: true, notices: 1, preserved: [snapshot(20)] },
  ],
  [
    'a lost snapshot that the log needs',
    [save(10), remove(snapshot(10))],
    { last: 0, isDamaged: true, preserved: [log(3)] },
  ],
  ['a snapshot beyond the log', [save(2), save(20)], { first: 20, snapshot: 20, last: 20, deleted: [log(3)] }],
  ['an interrupted installation', [install(2), putBack(log(3))], { first: 2, snapshot: 2, last: 2, deleted: [log(3)] }],
  [
    'the replacement of an installed snapshot',
    [install(2), save(2), putBack(log(3))],
    { first: 2, snapshot: 2, last: 2, deleted: [log(3)] },
  ],
  ['an empty damage marker', [plant(`${DIRECTORY}/damage`, '')], { isDamaged: true }],
  ['corrupt metadata', [plant(`${DIRECTORY}/history`, 'half')], { notices: 1 }],
  ['repaired damage', [plant(EARLIER, 'old')], { preserved: [EARLIER] }],
  [
    'new damage after a repair',
    [plant(EARLIER, 'old'), plant(snapshot(2), 'half')],
    { notices: 1, preserved: [snapshot(2)] },
  ],
];

async function after(steps: readonly Step[]): Promise<MemoryDisk> {
  const device = FILLED.fork();
  for (const step of steps) await step(device);
  return device;
}

const filesOf = (device: MemoryDisk, paths: readonly string[]): string[] =>
  paths.map((path) => `${posix.basename(path)}: ${digest(device.contents(path))}`);
const preservedIn = (device: MemoryDisk): string[] => device.files.filter((path) => path.includes('/damaged/'));

it.each(CASES)('recovers from %s', async (_, steps, outcome) => {
  const { first = 0, last = 12, acceptedEpoch = 2, isDamaged = false, preserved = [], deleted = [] } = outcome;
  const device = await after(steps);
  const originals = filesOf(device, preserved);
  const blocks = BLOCKS.slice(first, last).map(comparableBlock);
  const disk = new StrictDisk(device);
  const notices: string[] = [];
  const store = storeOn(device, { disk, onNotice: (notice) => notices.push(notice) });
  const recovered = await disk.check(store.open());
  expect(recovered).toMatchObject({
    firstZxid: zxidOf(first),
    lastZxid: zxidOf(last),
    snapshotZxid: outcome.snapshot && zxidOf(outcome.snapshot),
    hardState: { acceptedEpoch },
  });
  expect(Boolean(recovered.damage)).toBe(isDamaged);
  expect(notices).toHaveLength(outcome.notices ?? 0);
  expect((await disk.check(readBlocks(store, recovered.firstZxid))).map(comparableBlock)).toEqual(blocks);
  expect(store.epochMarks).toHaveLength(first === 0 && last > 0 ? 1 : 0);
  expect(filesOf(device, preservedIn(device))).toEqual(originals);
  expect(device.files.filter((path) => deleted.includes(path))).toEqual([]);
  const data = device.files.filter((path) => posix.dirname(path) === DIRECTORY && path.endsWith('.zkl'));
  expect(store.sizeBytes).toBe(data.reduce((sum, path) => sum + device.contents(path).byteLength, 0));

  // The next start must find nothing more to repair.
  const found = await inspectFolder(DIRECTORY, { disk: device.attach() });
  expect(found).toMatchObject({
    faults: [],
    notedDamage: recovered.damage,
    firstZxid: zxidOf(first),
    lastZxid: zxidOf(last),
  });
  expect(found.hardStateSlots).toMatchObject([recovered.hardState, recovered.hardState]);
  expect(found.segments.filter(({ tail }) => tail !== 'clean')).toEqual([]);

  const later = new BlockMaker(recovered.lastZxid).several(3, { epoch: 2, payloadBytes: 700 });
  for (const block of later) await disk.check(store.write({ blocks: [block], repaired: true }));
  await disk.check(store.close());
  expect(disk.openFiles).toEqual([]);
  device.crash(() => 0);
  expect(await openAndRead(device)).toMatchObject({
    recovered: { damage: undefined },
    blocks: [...blocks, ...later.map(comparableBlock)],
  });
});

it.each(CASES)('a restore reads the same as recovery after %s', { tags: 'slow' }, async (_, steps, outcome) => {
  const { snapshot = 0, last = 12, acceptedEpoch = 2, isDamaged = false } = outcome;
  const disk = new StrictDisk(await after(steps));
  const stopped = await disk.check(readStoppedFolder(DIRECTORY, disk));
  const blocks = [];
  for await (const block of stopped.blocksAfter(zxidOf(snapshot))) blocks.push(comparableBlock(block));
  expect(blocks).toEqual(BLOCKS.slice(snapshot, last).map(comparableBlock));
  expect([stopped.damage.length > 0, stopped.epochMax]).toEqual([isDamaged, acceptedEpoch]);
  if (!isDamaged && outcome.deleted === undefined) expect(stopped.firstZxid).toEqual(zxidOf(outcome.first));
});

it('keeps the reason and the files of damage that is not repaired yet', async () => {
  const device = await after([corrupt(log(3), THIRD), markEnd, corrupt(log(3), FIRST)]);
  const { notedDamage, faults } = await inspectFolder(DIRECTORY, { disk: device.attach() });
  const { damage } = (await openAndRead(device)).recovered;
  for (const reason of [notedDamage, faults[0]]) expect(damage).toContain(reason);
  expect(preservedIn(device)).toHaveLength(2);
});

it('preserves the whole of a large damaged file', async () => {
  const device = await after([plant(HARD_STATE, 'x'.repeat(1_100_000))]);
  await restart(device);
  expect(preservedIn(device).map((path) => device.contents(path).byteLength)).toEqual([1_100_000]);
});

it.each([0, 4096])('takes the newer hard state if the copy at offset %i is outdated', async (at) => {
  const device = FILLED.fork();
  const { store } = await openAndRead(device);
  await store.write({ blocks: [], hardState: { acceptedEpoch: 3, currentEpoch: 1 } });
  const outdated = device.contents(HARD_STATE).subarray(0, 4096);
  const hardState = { acceptedEpoch: 4, currentEpoch: 4 };
  await store.write({ blocks: [], hardState });
  await store.close();
  const bytes = device.contents(HARD_STATE);
  bytes.set(outdated, at);
  device.plant(HARD_STATE, bytes);
  await restart(device);
  expect((await inspectFolder(DIRECTORY, { disk: device.attach() })).hardStateSlots).toMatchObject([
    hardState,
    hardState,
  ]);
});

it('deletes a snapshot that an interrupted truncation has left', async () => {
  const device = await after([save(2), save(12)]);
  const stale = device.contents(snapshot(12));
  await run((store) => store.write({ blocks: [], truncateTo: zxidOf(10) }))(device);
  device.plant(snapshot(12), stale);
  const { snapshots } = await inspectFolder(DIRECTORY, { disk: device.attach() });
  expect(snapshots.map(({ state }) => state)).toEqual(['whole', 'stale']);
  const readOnly = device.fork({ fault: ({ kind }) => (kind === 'remove' ? 'EROFS' : undefined) });
  await expect(storeOn(readOnly).open()).rejects.toMatchObject({ code: 'DISK_FAILED' });
  expect((await openAndRead(device)).recovered).toMatchObject({ snapshotZxid: zxidOf(2), lastZxid: zxidOf(10) });
  expect(device.files).not.toContain(snapshot(12));
});

it.each([
  ['the last segment', [remove(log(4))], 12],
  ['the segment after a shortened one', [tear(log(3), THIRD), restart], 10],
])('continues in %s, and so needs no free space after a restart', async (_, steps, last) => {
  const device = await after(steps);
  device.capacityBytes = device.usedBytes;
  await run((store) => store.write({ blocks: new BlockMaker(zxidOf(last)).several(1) }))(device);
  expect((await openAndRead(device)).recovered.lastZxid).toEqual(zxidOf(last + 1));
});

it.each([HARD_STATE, log(2), snapshot(2), `${DIRECTORY}/meta`, `${DIRECTORY}/history`, `${DIRECTORY}/damage`])(
  'does not take %s for lost if it cannot be opened',
  async (file) => {
    const device = (await after([save(2)])).fork({ fault: ({ path }) => (path === file ? 'EMFILE' : undefined) });
    const { files } = device;
    await expect(readStoppedFolder(DIRECTORY, device.attach())).rejects.toMatchObject({ code: 'EMFILE' });
    await expect(storeOn(device).open()).rejects.toMatchObject({ code: 'TOO_MANY_OPEN_FILES', exitCode: 1 });
    expect(device.files).toEqual(files);
  },
);

it('takes an unreadable damage marker for damage', async () => {
  const device = FILLED.fork({ fault: ({ path }) => (path.endsWith('/damage') ? 'EIO' : undefined) });
  expect((await storeOn(device).open()).damage).toBeDefined();
});

it.each([
  ['a corrupt block', corrupt(log(3), FOURTH)],
  ['another frame', edit(log(3), (bytes) => bytes.copyWithin(1856, 1024, 1856))],
])('fails if the second read of the last frame returns %s', async (_, change) => {
  // Recovery syncs the directory between its scan and its first change.
  const device: MemoryDisk = FILLED.fork({ fault: ({ kind }) => void (kind === 'syncFolder' && change(device)) });
  await expect(storeOn(device).open()).rejects.toMatchObject({ code: 'DISK_FAILED' });
});
