import { expect, it } from 'vitest';
import type { Disk } from '../disk/disk.ts';
import { segmentName, snapshotName } from '../base/format.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { StrictDisk } from '../testing/test-strict-disk.ts';
import { isDataFile, swapData, rollBackInterruptedSwap } from './swap-in-restored-data.ts';

const COMMON = ['meta', 'hard-state', 'history', segmentName(2)];
const OLD = [...COMMON, 'damage', segmentName(1)].map((name) => `${name} old`).sort();
const NEW = [...COMMON, snapshotName({ epoch: 65_537, counter: 1 })].map((name) => `${name} new`).sort();

function plant(device: MemoryDisk, directory: string, files: readonly string[]): void {
  for (const file of files) device.plant(`${directory}/${file.split(' ')[0]}`, Buffer.from(file));
}

function dataIn(device: MemoryDisk, directory: string): string[] {
  const paths = device.files.filter(
    (path) => path.startsWith(directory) && isDataFile(path.slice(directory.length + 1)),
  );
  return paths.map((path) => Buffer.from(device.contents(path)).toString());
}

/**
 * Yields the disk after a power failure at each operation of `work`, with and without unsynced
 * data.
 */
async function* crashesOf(device: MemoryDisk, work: (disk: Disk, directory: string) => Promise<unknown>) {
  const moments: MemoryDisk[] = [];
  const watched: MemoryDisk = device.fork({ fault: () => void moments.push(watched.fork({})) });
  await work(watched.attach(), '/data');
  for (const moment of [...moments, watched]) {
    for (const luck of [0, 0.999]) {
      const crashed = moment.fork({});
      crashed.crash(() => luck);
      yield crashed;
    }
  }
}

it.each([{ old: OLD }, { old: [] }])(
  'replacing $old.length files in a restore is atomic under power failures, even during rollback',
  { tags: 'slow' },
  async ({ old }) => {
    const device = new MemoryDisk();
    plant(device, '/data', old);
    plant(device, '/data/restore-new', NEW);
    const outcomes = new Set<string>();
    for await (const once of crashesOf(device, swapData)) {
      for await (const twice of crashesOf(once, rollBackInterruptedSwap)) {
        // A server would start on a directory that has `meta`, so its data must be all old or all
        // new.
        if (twice.files.includes('/data/meta')) expect([old, NEW]).toContainEqual(dataIn(twice, '/data'));
        await rollBackInterruptedSwap(twice.attach(), '/data');
        outcomes.add(JSON.stringify([dataIn(twice, '/data'), dataIn(twice, '/data/before-restore-1')]));
      }
    }
    expect([...outcomes]).toEqual([JSON.stringify([old, []]), JSON.stringify([NEW, old])]);
  },
);

it('each step of a restore and of its rollback is durable before the next one starts', async () => {
  const device = new MemoryDisk();
  plant(device, '/data', OLD);
  plant(device, '/data/restore-new', NEW);
  const disk = new StrictDisk(device);
  expect(await disk.check(swapData(disk, '/data'))).toBe('before-restore-1');
  expect(device.files).not.toContain('/data/restore-step');

  device.plant('/data/meta', undefined);
  device.plant('/data/restore-step', Buffer.from('in before-restore-1\n'));
  await disk.check(rollBackInterruptedSwap(disk, '/data'));
  expect([dataIn(device, '/data'), device.files.length]).toEqual([OLD, OLD.length]);
});
