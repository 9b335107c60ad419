import { sameZxid, ZXID_ZERO } from '@zkl/consensus';
import { BlockMaker } from '@zkl/consensus/testing';
import { firstSeed, seedRange } from '@zkl/dev-tools/seeds';
import { describe, expect, it } from 'vitest';
import { DAMAGE_FILE } from '../base/format.ts';
import { LogIndex } from '../log/log-index.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { readDamage } from './damage-file.ts';
import { readHardState } from './hard-state-file.ts';
import { recoverDirectory } from './recovery.ts';
import { scanDirectory } from './directory-scan.ts';
import { type Contents, fillDirectory, DIRECTORY, openAndRead, storeOn } from '../testing/test-store.ts';

const REASON = 'the others agree on another state';
const QUIET = new Set(['read', 'list', 'size', 'close']);

/** A copy of the disk, taken just before an operation that changes it. */
interface Point {
  readonly device: MemoryDisk;
  /** True if `setAside` had resolved when the copy was taken. */
  readonly isNoted: boolean;
}

/** Sets the data of a store aside and reopens it, copying the disk before every change. */
async function pointsOfSettingAside(damage?: string): Promise<{ points: Point[]; before: Contents }> {
  const filled = new MemoryDisk();
  const before = await fillDirectory(filled);
  const points: Point[] = [];
  let isNoted = false;
  const device: MemoryDisk = filled.fork({
    fault: ({ kind }) => {
      if (!QUIET.has(kind)) points.push({ device: device.fork({}), isNoted });
      return undefined;
    },
  });
  const store = storeOn(device);
  await store.open();
  await store.setAside(REASON, damage);
  isNoted = true;
  // The store keeps accepting writes until it is closed.
  await store.write({ blocks: new BlockMaker(before.recovered.lastZxid).several(2, { epoch: 3 }) });
  await store.close();
  const again = storeOn(device);
  await again.open();
  points.push({ device: device.fork({}), isNoted });
  await again.close();
  return { points, before };
}

function seeded(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (Math.imul(state ^ (state >>> 15), 0x2c1b_3c6d) + 0x6d2b_79f5) >>> 0;
    return state / 0x1_0000_0000;
  };
}

function expectEmpty({ recovered, blocks, snapshot }: Contents, where: string): void {
  expect({ recovered, blocks, snapshot }, where).toEqual({
    recovered: {
      hardState: { acceptedEpoch: 0, currentEpoch: 0 },
      lastZxid: ZXID_ZERO,
      firstZxid: ZXID_ZERO,
      snapshotZxid: undefined,
      committedZxid: ZXID_ZERO,
      damage: undefined,
    },
    blocks: [],
    snapshot: undefined,
  });
}

describe('setting data aside', () => {
  it('leaves an empty store, and preserves the old files in a subdirectory', async () => {
    const device = new MemoryDisk();
    const before = await fillDirectory(device);
    const names = [...device.files];
    const notices: string[] = [];
    const store = storeOn(device);
    await store.open();
    await store.setAside(REASON);
    await store.close();
    // Other releases parse this text.
    expect(await readDamage(device.attach(), DIRECTORY)).toBe(
      `this folder's data are to be set aside in set-aside-1: ${REASON}`,
    );
    const again = await openAndRead(device, { onNotice: (notice) => notices.push(notice) });
    expectEmpty(again, 'after the start');
    expect(notices).toEqual([
      `moved all data to ${DIRECTORY}/set-aside-1, and this server resyncs from the cluster: ${REASON}`,
    ]);
    expect(device.files).not.toContain(`${DIRECTORY}/${DAMAGE_FILE}`);
    const aside = device.files.filter((path) => path.includes('set-aside-1')).map((path) => path.split('/').at(-1));
    expect(aside.toSorted()).toEqual(names.map((path) => path.split('/').at(-1)).toSorted());
    // The emptied store works like a new one.
    const maker = new BlockMaker();
    await again.store.write({ blocks: maker.several(3), hardState: { acceptedEpoch: 1, currentEpoch: 1 } });
    await again.store.close();
    const later = await openAndRead(device);
    expect(later.recovered).toMatchObject({ damage: undefined, hardState: { acceptedEpoch: 1, currentEpoch: 1 } });
    expect(later.blocks).toHaveLength(3);
    expect(before.blocks.length).toBeGreaterThan(3);
    await later.store.close();
  });

  it.each(['the machine', 'the process'] as const)(
    'is atomic when %s crashes at any operation',
    { tags: 'slow' },
    async (what) => {
      const { points, before } = await pointsOfSettingAside();
      expect(points.length).toBeGreaterThan(40);
      for (const [at, { device, isNoted }] of points.entries()) {
        for (const seed of seedRange(what === 'the machine' ? 4 : 1)) {
          const copy = device.fork({});
          if (what === 'the machine') copy.crash(seeded(at * 31 + seed));
          else copy.kill();
          const found = await openAndRead(copy);
          const where = `${what} at ${at}, seed ${seed}`;
          if (isNoted || sameZxid(found.recovered.lastZxid, ZXID_ZERO)) expectEmpty(found, where);
          else expect(found.recovered, where).toEqual(before.recovered);
          await found.store.close();
          if (!isNoted) continue;
          const { newest } = await readHardState(copy.attach(), `${DIRECTORY}/set-aside-1`);
          expect(newest, where).toMatchObject(before.recovered.hardState);
        }
      }
    },
  );

  it.each(['lost', 'without a promise'])('resets a hard state that was %s', async (how) => {
    const device = new MemoryDisk();
    await fillDirectory(device);
    if (how === 'lost') device.plant(`${DIRECTORY}/hard-state`, undefined);
    const { store } = await openAndRead(device);
    if (how !== 'lost') await store.write({ blocks: [], hardState: { acceptedEpoch: 0, currentEpoch: 0 } });
    await store.setAside(REASON);
    await store.close();
    expectEmpty(await openAndRead(device), 'after the start');
  });

  it(
    'with a damage reason leaves an empty store that reports the damage until it is repaired',
    { tags: 'slow' },
    async () => {
      const { points } = await pointsOfSettingAside('it has to be repaired first');
      for (const [at, { device, isNoted }] of points.entries()) {
        if (!isNoted) continue;
        const copy = device.fork({});
        copy.crash(seeded(firstSeed() + at));
        const { recovered, store } = await openAndRead(copy);
        expect(recovered, `at ${at}`).toMatchObject({ lastZxid: ZXID_ZERO, damage: 'it has to be repaired first' });
        await store.write({ blocks: new BlockMaker().several(1), repaired: true });
        await store.close();
        expect((await openAndRead(copy)).recovered.damage, `at ${at}`).toBeUndefined();
      }
    },
  );

  it('looks like damage to an older release, at every step until it is complete', async () => {
    const { points } = await pointsOfSettingAside();
    for (const [at, { device, isNoted }] of points.entries()) {
      if (!isNoted) continue;
      const copy = device.fork({});
      copy.crash(seeded(firstSeed() + at));
      const disk = copy.attach();
      const map = new LogIndex(512);
      const scan = await scanDirectory(disk, DIRECTORY, map, { onBlock: () => undefined, onTruncate: () => undefined });
      const { damage } = await recoverDirectory(disk, DIRECTORY, scan, map);
      // An older release must either report damage or find the store already empty.
      if (damage === undefined) expect(map.last, `at ${at}`).toEqual(ZXID_ZERO);
      else expect(damage, `at ${at}`).toContain(REASON);
    }
  });
});

describe('setting data aside repeatedly', () => {
  it('adds the damage of later calls, and is not undone by a repair', async () => {
    const device = new MemoryDisk();
    const { store } = await openAndRead(device);
    await store.append([Buffer.from('a')]);
    await store.setAside(REASON, 'first');
    await store.setAside(REASON, 'second');
    await store.write({ blocks: [], repaired: true });
    await store.close();
    expect((await openAndRead(device)).recovered).toMatchObject({ lastZxid: ZXID_ZERO, damage: 'first; second' });
  });

  it('mixes no files of different copies', async () => {
    const device = new MemoryDisk();
    for (const copy of [1, 2]) device.plant(`${DIRECTORY}/set-aside-${copy}/old`, Buffer.from('x'));
    const failing = await openAndRead(device.fork({ fault: ({ kind }) => (kind === 'remove' ? 'EIO' : undefined) }));
    await expect(failing.store.setAside(REASON)).rejects.toMatchObject({ code: 'DISK_FAILED' });
    const { store } = await openAndRead(device);
    await store.setAside(REASON);
    expect(device.files.filter((path) => path.endsWith('/old'))).toEqual([`${DIRECTORY}/set-aside-1/old`]);
    await expect(store.append([Buffer.from('a')])).rejects.toMatchObject({ code: 'LOG_DAMAGED' });
    await store.noteDamage('found later');
    await store.close();
    expect((await openAndRead(device)).recovered.damage).toBe('found later');
  });

  it('keeps the first copy, and replaces the most recent one', async () => {
    const device = new MemoryDisk();
    await fillDirectory(device);
    const sizes: number[][] = [];
    for (let round = 1; round <= 3; round += 1) {
      const { store, recovered } = await openAndRead(device);
      await store.write({ blocks: new BlockMaker(recovered.lastZxid).several(round, { epoch: 9, payloadBytes: 900 }) });
      await store.setAside(REASON);
      await store.setAside('told twice');
      await store.close();
      await (await openAndRead(device)).store.close();
      const held = (name: string): number => device.files.filter((path) => path.includes(name)).length;
      sizes.push([held('set-aside-1'), held('set-aside-2')]);
    }
    const [first, second, third] = sizes;
    expect(first![1]).toBe(0);
    expect(second![1]).toBeGreaterThan(0);
    expect([second![0], third![0]]).toEqual([first![0], first![0]]);
  });
});

describe('damage recorded with noteDamage', () => {
  it('is reported on every start until the log is repaired', async () => {
    const device = new MemoryDisk();
    const before = await fillDirectory(device);
    const store = storeOn(device);
    await store.open();
    await store.noteDamage('it has forgotten a promise');
    await store.noteDamage('and an\nacknowledgement');
    await store.close();
    for (let start = 0; start < 2; start += 1) {
      const { recovered, blocks, store: again } = await openAndRead(device);
      expect(recovered.damage).toBe('it has forgotten a promise; and an acknowledgement');
      expect(blocks).toEqual(before.blocks);
      await again.close();
    }
    const last = await openAndRead(device);
    await last.store.write({ blocks: [], repaired: true });
    await last.store.close();
    expect((await openAndRead(device)).recovered.damage).toBeUndefined();
  });
});
