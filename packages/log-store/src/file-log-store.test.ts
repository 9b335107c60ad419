import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { logStoreSuite } from '@zkl/consensus/testing';
import { sample } from '@zkl/dev-tools/sample';
import { describe } from 'vitest';
import { FileLogStore } from './file-log-store.ts';
import { MemoryDisk } from './disk/memory-disk.ts';

const tiny = { segmentBytes: 8192, cacheBytes: 4000, logRetainedBytes: 10_000, indexEveryBytes: 1000 };

const SEEDS = sample(1, 4, 20);

const testStore: typeof logStoreSuite = (name, makeData) => logStoreSuite(name, makeData, SEEDS, { strict: true });

testStore('FileLogStore in memory', () => {
  const device = new MemoryDisk();
  return Promise.resolve({
    create: () => new FileLogStore({ folder: '/data', disk: device.attach(), ...tiny }),
    dispose: () => Promise.resolve(),
  });
});

describe('with other disks and settings', { tags: 'slow' }, () => {
  testStore('FileLogStore on real files', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'zkl-log-store-'));
    return {
      // Use larger segments than in the in-memory tests, because each new segment costs real syncs.
      create: () => new FileLogStore({ folder: directory, ...tiny, segmentBytes: 65_536 }),
      dispose: () => rm(directory, { recursive: true }),
    };
  });

  logStoreSuite(
    'FileLogStore that reuses buffers',
    () => {
      const device = new MemoryDisk();
      return Promise.resolve({
        create: () => new FileLogStore({ folder: '/data', disk: device.attach(), ...tiny, reuseBuffers: true }),
        dispose: () => Promise.resolve(),
      });
    },
    4,
  );

  testStore('FileLogStore with nothing in memory but the defaults', () => {
    const device = new MemoryDisk();
    return Promise.resolve({
      create: () => new FileLogStore({ folder: '/data', disk: device.attach(), segmentBytes: 65_536, cacheBytes: 0 }),
      dispose: () => Promise.resolve(),
    });
  });
});
