import { Readable } from 'node:stream';
import { ZXID_ZERO } from '@zkl/consensus';
import { BlockMaker, digest, pattern } from '@zkl/consensus/testing';
import { expect, test } from 'vitest';
import { MemoryDisk } from './disk/memory-disk.js';
import { DIRECTORY, openAndRead, readSnapshot, storeOn } from './testing/test-store.js';

const [OLD, NEW] = [pattern(10, 1), pattern(10, 2)];

/** Starts `second` when `first` has made `steps` disk operations, or has ended. */
function overlapAt(steps: number): {
  device: MemoryDisk;
  overlap: (first: () => Promise<void>, second: () => Promise<void>) => Promise<boolean[]>;
} {
  let onOperation = (): void => undefined;
  const device = new MemoryDisk({
    schedule: (_, run) => {
      onOperation();
      setImmediate(run);
    },
  });
  return {
    device,
    async overlap(first, second) {
      let left = steps;
      const reached = new Promise<void>((resolve) => {
        onOperation = () => (left-- === 0 ? resolve() : undefined);
      });
      const started = first();
      const outcomes = await Promise.allSettled([started, Promise.race([reached, started]).then(second)]);
      return outcomes.map(({ status }) => status === 'fulfilled');
    },
  };
}

test('closing at any step of replacing a snapshot leaves the one that was acknowledged', async () => {
  for (let steps = 0; steps < 20; steps += 1) {
    const { device, overlap } = overlapAt(steps);
    const { store } = await openAndRead(device);
    await store.saveSnapshot(ZXID_ZERO, [OLD]);
    const [isSaved] = await overlap(
      () => store.saveSnapshot(ZXID_ZERO, [NEW]),
      () => store.close(),
    );
    expect((await openAndRead(device)).snapshot?.state).toBe(digest(isSaved ? NEW : OLD));
  }
});

test('a truncation at any step of a compaction is refused or leaves a complete state', async () => {
  for (let steps = 0; steps < 30; steps += 1) {
    const { device, overlap } = overlapAt(steps);
    const { store } = await openAndRead(device, { snapshotsKept: 1 });
    const maker = new BlockMaker();
    await store.write({ blocks: maker.several(4, { payloadBytes: 1500 }) });
    const truncateTo = maker.last;
    await store.saveSnapshot(truncateTo, [OLD]);
    await store.write({ blocks: maker.several(4, { payloadBytes: 1500 }) });
    const [, isTruncated] = await overlap(
      () => store.saveSnapshot(maker.last, [NEW]),
      () => store.write({ truncateTo, blocks: [] }),
    );
    expect(store.failure).toBeUndefined();
    await store.close();
    const lastZxid = isTruncated ? truncateTo : maker.last;
    expect((await openAndRead(device)).recovered).toMatchObject({
      lastZxid,
      snapshotZxid: lastZxid,
      damage: undefined,
    });
  }
});

test('a snapshot that Windows cannot replace during a read fails only that call', async () => {
  const device = new MemoryDisk();
  const disk = device.attach();
  const { store } = await openAndRead(device, { disk });
  await store.saveSnapshot(ZXID_ZERO, [OLD]);
  disk.rename = () => Promise.reject(Object.assign(new Error('in use'), { code: 'EPERM' }));
  await expect(store.saveSnapshot(ZXID_ZERO, [NEW])).rejects.toMatchObject({ code: 'STORE_BUSY' });
  expect((await readSnapshot(store))?.state).toBe(digest(OLD));
});

test('close waits for a write, and reuseBuffers ignores the record of an earlier block', async () => {
  const { device } = overlapAt(0);
  const { store } = await openAndRead(device, { reuseBuffers: true });
  const maker = new BlockMaker();
  const first = maker.next();
  await store.write({ blocks: [first] });
  const written = store.write({ blocks: [{ ...maker.next({ payloadBytes: 9000 }), record: first.record }] });
  await store.close();
  expect((await openAndRead(device)).recovered).toMatchObject({ lastZxid: maker.last, damage: undefined });
  await written;
});

test('closing at any step of opening releases the directory after the last disk operation', async () => {
  for (let steps = 1; ; steps += 1) {
    const events: string[] = [];
    let closing: Promise<void> | undefined;
    const device = new MemoryDisk({
      schedule: (_, run) =>
        void setImmediate(() => {
          if (events.push('disk') === steps) closing = store.close();
          run();
        }),
    });
    const store = storeOn(device, { release: () => Promise.resolve(void events.push('release')) });
    await store.open();
    if (closing === undefined) return store.close();
    await closing;
    expect(events.indexOf('release')).toBe(events.length - 1);
    await expect(store.append([OLD])).rejects.toMatchObject({ code: 'STORE_CLOSED' });
  }
});

test('a second close waits for the first, which alone reports a failure', async () => {
  const store = storeOn(overlapAt(0).device, { release: () => Promise.reject(new Error('cannot unlock')) });
  await store.open();
  const events: unknown[] = [];
  void store.append([OLD]).then(() => events.push('appended'));
  void store.close().catch((error: Error) => events.push(error.message));
  await store.close();
  expect(events).toEqual(['appended', 'cannot unlock']);
});

test('closing at any step of installing a snapshot changes no segment afterwards', async () => {
  for (let steps = 0; steps < 30; steps += 1) {
    const { device, overlap } = overlapAt(steps);
    const { store } = await openAndRead(device);
    const segments = async (): Promise<string[]> =>
      (await device.attach().list(DIRECTORY)).filter((name) => !name.includes('snap'));
    let atClose: string[] = [];
    await overlap(
      () => store.installSnapshot({ epoch: 1, counter: 1 }, Readable.from([NEW])),
      () => store.close().then(async () => void (atClose = await segments())),
    );
    expect(await segments()).toEqual(atClose);
  }
});

test.each(['saveSnapshot', 'installSnapshot'] as const)('%s does not use the disk after close', async (method) => {
  for (let steps = 1; steps < 12; steps += 1) {
    let left = Infinity;
    let onReached = (): void => undefined;
    const device = new MemoryDisk({
      schedule: (_, run) =>
        void setImmediate(() => {
          if (--left === 0) onReached();
          run();
        }),
    });
    const { store } = await openAndRead(device);
    left = steps;
    const leftAtClose = new Promise<void>((resolve) => (onReached = resolve))
      .then(() => store.close())
      .then(() => left);
    async function* stalled(): AsyncGenerator<Uint8Array> {
      yield OLD;
      onReached();
      await leftAtClose;
      yield NEW;
    }
    await expect(store[method](ZXID_ZERO, stalled())).rejects.toThrow('closed');
    expect(await leftAtClose).toBe(left);
    expect((await device.attach().list(DIRECTORY)).filter((name) => name.includes('snap'))).toEqual([]);
  }
});
