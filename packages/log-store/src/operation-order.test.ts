/**
 * By default a `MemoryDisk` completes operations in the order of their calls, which hides a missing
 * `await`. A real disk does not: a sync covers only what was complete when the sync was called.
 */
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BlockMaker, pattern } from '@zkl/consensus/testing';
import { expect, it } from 'vitest';
import { DAMAGE_FILE, DAMAGED_DIRECTORY } from './base/format.js';
import type { DiskOperation } from './disk/disk-operation.js';
import { MemoryDisk } from './disk/memory-disk.js';
import { DIRECTORY, fillDirectory, storeOn } from './testing/test-store.js';

function mustFollow(next: DiskOperation, earlier: DiskOperation): boolean {
  if (next.kind === 'syncFolder') return earlier.kind === 'remove';
  return next.path === earlier.path && ['write', 'truncate', 'sync'].includes(earlier.kind);
}

it('a file or directory is synced only after the changes to it have completed', async () => {
  const pending = new Set<DiskOperation>();
  const overlaps: string[] = [];
  const unsyncedNames = new Set<string>();
  const device = new MemoryDisk({
    schedule(operation, run) {
      const { kind, path } = operation;
      if (kind === 'syncFolder') unsyncedNames.clear();
      for (const other of pending)
        if (mustFollow(operation, other)) overlaps.push(`${kind} during ${other.kind} of ${path}`);
      pending.add(operation);
      setImmediate(() => {
        pending.delete(operation);
        if (kind === 'remove' || kind === 'rename') unsyncedNames.add(path);
        run();
      });
    },
  });
  const check = async (step: Promise<unknown>): Promise<void> => {
    await step;
    // The store prepares its next segment in the background.
    do await nextTurn();
    while (pending.size > 0);
    expect([...overlaps, ...unsyncedNames]).toEqual([]);
  };

  const store = storeOn(device);
  const maker = new BlockMaker();
  await check(store.open());
  await check(store.write({ blocks: [], hardState: { acceptedEpoch: 1, currentEpoch: 1 } }));
  for (let round = 0; round < 8; round++) {
    await check(store.write({ blocks: [maker.next({ payloadBytes: 1200 })] }));
    await check(store.saveSnapshot(maker.last, [pattern(60, round)]));
  }
  expect(device.files.join()).not.toContain('log-00000000000001');

  const oldest = device.files.find((path) => path.includes('/log-'));
  await check(store.installSnapshot({ epoch: 2, counter: 1 }, Readable.from([pattern(60, 9)])));
  expect(device.files).not.toContain(oldest);
  await check(store.close());
});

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
