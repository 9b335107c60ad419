import { BlockMaker } from '@zkl/consensus/testing';
import { describe, expect, it } from 'vitest';
import { DAMAGE_FILE } from '../base/format.js';
import { LogMap } from '../log/log-map.js';
import { MemoryDisk } from '../disk/memory-disk.js';
import { recoverFolder } from './recovery.js';
import { surveyFolder } from './survey.js';
import { type Contents, fillFolder, FOLDER, openAndRead, storeOn } from '../test-folder.js';
import { sameZxid, ZXID_ZERO } from '../base/zxid.js';

const REASON = 'the others agree on another state';
const QUIET = new Set(['read', 'list', 'size', 'close']);

/** What the disk held before each operation that changes it. */
interface Point {
  readonly device: MemoryDisk;
  /** The data were told to be set aside, and `setAside` had resolved. */
  readonly isNoted: boolean;
}

/** A folder with data that is set aside, and started again. */
async function pointsOfSettingAside(damage?: string): Promise<{ points: Point[]; before: Contents }> {
  const filled = new MemoryDisk();
  const before = await fillFolder(filled);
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
  // Until it is closed it works as before.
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

describe('data that are set aside', () => {
  it('leave a folder as an empty one, and are kept', async () => {
    const device = new MemoryDisk();
    const before = await fillFolder(device);
    const names = [...device.files];
    const notices: string[] = [];
    const store = storeOn(device);
    await store.open();
    await store.setAside(REASON);
    await store.close();
    const again = await openAndRead(device, { onNotice: (notice) => notices.push(notice) });
    expectEmpty(again, 'after the start');
    expect(notices).toEqual([
      `moved all data to ${FOLDER}/set-aside-1, and this server resyncs from the cluster: ${REASON}`,
    ]);
    expect(device.files).not.toContain(`${FOLDER}/${DAMAGE_FILE}`);
    const aside = device.files.filter((path) => path.includes('set-aside-1')).map((path) => path.split('/').at(-1));
    expect(aside.toSorted()).toEqual(names.map((path) => path.split('/').at(-1)).toSorted());
    // It goes on as a new one does.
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
    'are all there or all gone when %s fails at any operation',
    async (what) => {
      const { points, before } = await pointsOfSettingAside();
      expect(points.length).toBeGreaterThan(40);
      for (const [at, { device, isNoted }] of points.entries()) {
        for (let seed = 0; seed < (what === 'the machine' ? 4 : 1); seed += 1) {
          const copy = device.fork({});
          if (what === 'the machine') copy.crash(seeded(at * 31 + seed));
          else copy.kill();
          const found = await openAndRead(copy);
          const where = `${what} at ${at}, seed ${seed}`;
          if (isNoted || sameZxid(found.recovered.lastZxid, ZXID_ZERO)) expectEmpty(found, where);
          else expect(found.recovered, where).toEqual(before.recovered);
          await found.store.close();
        }
      }
    },
  );

  it('leave a server that counts for nothing, with damage that is noted with it', async () => {
    const { points } = await pointsOfSettingAside('it has to be repaired first');
    for (const [at, { device, isNoted }] of points.entries()) {
      if (!isNoted) continue;
      const copy = device.fork({});
      copy.crash(seeded(at));
      const { recovered, store } = await openAndRead(copy);
      expect(recovered, `at ${at}`).toMatchObject({ lastZxid: ZXID_ZERO, damage: 'it has to be repaired first' });
      await store.write({ blocks: new BlockMaker().several(1), repaired: true });
      await store.close();
      expect((await openAndRead(copy)).recovered.damage, `at ${at}`).toBeUndefined();
    }
  });

  it('count for nothing in a release that does not know of it, at any step', async () => {
    const { points } = await pointsOfSettingAside();
    for (const [at, { device, isNoted }] of points.entries()) {
      if (!isNoted) continue;
      const copy = device.fork({});
      copy.crash(seeded(at));
      const disk = copy.attach();
      const map = new LogMap(512);
      const survey = await surveyFolder(disk, FOLDER, map, { onBlock: () => undefined, onTruncate: () => undefined });
      const { damage } = await recoverFolder(disk, FOLDER, survey, map);
      // Either it is damaged, or all is done.
      if (damage === undefined) expect(map.last, `at ${at}`).toEqual(ZXID_ZERO);
      else expect(damage, `at ${at}`).toContain(REASON);
    }
  });
});

describe('data that are set aside again', () => {
  it('take the place of the latest, and never of the first', async () => {
    const device = new MemoryDisk();
    await fillFolder(device);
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

describe('damage that is noted', () => {
  it('stays across starts until the log is repaired', async () => {
    const device = new MemoryDisk();
    const before = await fillFolder(device);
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
