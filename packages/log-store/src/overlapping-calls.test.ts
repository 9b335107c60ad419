import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ZXID_ZERO, type Zxid } from '@zkl/consensus';
import { BlockMaker, digest, pattern } from '@zkl/consensus/testing';
import { expect, onTestFinished, test, vi } from 'vitest';
import { MemoryDisk } from './disk/memory-disk.ts';
import type { FileLogStore } from './file-log-store.ts';
import { DIRECTORY, openAndRead, readSnapshot, storeOn } from './testing/test-store.ts';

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
  expect(device.files.filter((path) => path.endsWith('.tmp'))).toEqual([]);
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

type Call = (store: FileLogStore) => Promise<unknown>;

const zxidOf = (counter: number): Zxid => ({ epoch: 1, counter });
const install: Call = (store) => store.installSnapshot(zxidOf(9), Readable.from([NEW]));
const truncate =
  (counter: number): Call =>
  (store) =>
    store.write({ blocks: [], truncateTo: zxidOf(counter) });

/** Opens a store with three blocks. `pause` holds back a call's first operation of a kind. */
async function pausable() {
  let hold: ((kind: string, run: () => void) => void) | undefined;
  const device = new MemoryDisk({ schedule: ({ kind }, run) => (hold ? hold(kind, run) : queueMicrotask(run)) });
  const { store } = await openAndRead(device);
  await store.write({ blocks: new BlockMaker().several(3, { payloadBytes: 1000 }) });
  await nextTurn();
  const pause = async (call: Call, at: string): Promise<() => Promise<unknown>> => {
    const held = new Promise<() => void>((resolve) => {
      hold = (kind, run) => (kind === at ? resolve(run) : queueMicrotask(run));
    });
    const result = call(store);
    const resume = await held;
    hold = undefined;
    return () => {
      resume();
      return result;
    };
  };
  return { device, store, pause };
}

test.each<[string, Call, object]>([
  ['a purge', (store) => store.saveSnapshot(zxidOf(3), []), { kind: 'gone' }],
  ['an installation', install, { kind: 'gone' }],
  ['a truncation', truncate(1), { blocks: [{ firstCounter: 1 }] }],
])('a read that overlaps %s returns the log after it', async (_, change, expected) => {
  const { store, pause } = await pausable();
  const resume = await pause(() => store.read(ZXID_ZERO), 'open');
  await change(store);
  expect(await resume()).toMatchObject(expected);
});

test.each<[string, Call, number | undefined]>([
  ['an installation', install, 9],
  ['a truncation before it', truncate(1), undefined],
  ['a truncation at its zxid', truncate(2), 2],
])('a snapshot that overlaps %s is kept only if its log is', async (_, change, kept) => {
  for (const kind of ['open', 'sync']) {
    const { device, store, pause } = await pausable();
    const resume = await pause(() => store.saveSnapshot(zxidOf(2), [OLD]), kind);
    await change(store);
    if (kept === 2) await resume();
    else await expect(resume()).rejects.toMatchObject({ code: 'SNAPSHOT_OVERTAKEN' });
    expect((await readSnapshot(store))?.zxid.counter).toBe(kept);
    expect(device.files.filter((path) => path.includes('snapshot'))).toHaveLength(kept === undefined ? 0 : 1);
  }
});

test('a snapshot that is saved during a truncation purges nothing', async () => {
  const { device, store, pause } = await pausable();
  const resume = await pause(truncate(1), 'write');
  await store.saveSnapshot(zxidOf(3), [OLD]);
  await resume();
  await store.close();
  expect(await storeOn(device).open()).toMatchObject({
    lastZxid: zxidOf(1),
    snapshotZxid: undefined,
    damage: undefined,
  });
});

test('a snapshot that is saved during an append purges the log', async () => {
  const { store, pause } = await pausable();
  const resume = await pause(() => store.append([NEW]), 'write');
  await store.saveSnapshot(zxidOf(3), [OLD]);
  await resume();
  expect(await store.read(ZXID_ZERO)).toEqual({ kind: 'gone' });
});

test('a truncation is refused if a purge that has started removes the log before it', async () => {
  const { store, pause } = await pausable();
  for (const zxid of [ZXID_ZERO, zxidOf(2)]) await store.saveSnapshot(zxid, [OLD]);
  const resume = await pause(() => store.saveSnapshot(zxidOf(3), [NEW]), 'remove');
  const refused = expect(truncate(1)(store)).rejects.toMatchObject({ code: 'ARGUMENT_INVALID' });
  await nextTurn();
  await Promise.all([resume(), refused]);
});

test('a snapshot is not acknowledged if a truncation overtakes its rename', async () => {
  const { store, pause } = await pausable();
  const resumeTruncation = await pause(truncate(1), 'write');
  const resumeSave = await pause(() => store.saveSnapshot(zxidOf(3), [OLD]), 'rename');
  const truncated = resumeTruncation();
  await nextTurn();
  await expect(resumeSave()).rejects.toMatchObject({ code: 'SNAPSHOT_OVERTAKEN' });
  await truncated;
  expect(await store.openSnapshot()).toBeUndefined();
});

test.each<[string, Call, Call[]]>([
  ['a write', truncate(1), [install, truncate(2)]],
  ['the end of an installation', install, [truncate(2)]],
  ['a snapshot beyond the log', (store) => store.saveSnapshot(zxidOf(9), []), [(store) => store.append([NEW])]],
])('calls that would conflict with %s are refused', async (_, first, others) => {
  const { store, pause } = await pausable();
  const resume = await pause(first, 'read');
  for (const other of others) await expect(other(store)).rejects.toThrow(/must not|beyond the log/);
  await resume();
  expect(store.failure).toBeUndefined();
});

test.each<[string, Call]>([
  ['a change of the metadata', (store) => store.note({ history: '9f0c' })],
  ['the rename of a preallocated segment', (store) => store.append([pattern(1000, 1)])],
])('close waits for %s', async (_, call) => {
  const { store, pause } = await pausable();
  const resume = await pause(call, 'rename');
  const closed = store.close();
  expect(await Promise.race([closed, nextTurn('waiting')])).toBe('waiting');
  await Promise.all([resume(), closed]);
});

test('close abandons an installation that is being verified', async () => {
  const { device, store, pause } = await pausable();
  const resume = await pause(install, 'read');
  await Promise.all([store.close(), expect(resume()).rejects.toMatchObject({ code: 'STORE_CLOSED' })]);
  expect(device.files.filter((path) => path.includes('snapshot'))).toEqual([]);
});

test('a store accepts calls only between its one open and its close', async () => {
  const store = storeOn(new MemoryDisk());
  const changes: Call[] = [install, truncate(1), () => store.note({ life: '1' }), async () => store.raiseFormat(2)];
  for (const call of [...changes, () => store.read(ZXID_ZERO), () => store.entries().next()]) {
    await expect(call(store)).rejects.toThrow('open');
  }
  await store.open();
  await expect(store.open()).rejects.toThrow('once');
  await store.close();
  for (const call of changes) await expect(call(store)).rejects.toMatchObject({ code: 'STORE_CLOSED' });
  const unused = storeOn(new MemoryDisk());
  await unused.close();
  await expect(unused.open()).rejects.toThrow('once');
});

test('reuseBuffers ignores the record of a block of another epoch', async () => {
  const { store } = await openAndRead(new MemoryDisk(), { reuseBuffers: true });
  const maker = new BlockMaker();
  const first = maker.next();
  await store.write({ blocks: [first] });
  await store.write({ blocks: [{ ...maker.next({ epoch: 2 }), record: first.record }] });
  expect(await store.read(ZXID_ZERO)).toMatchObject({ blocks: [{ epoch: 1 }, { epoch: 2 }] });
});

test('pendingWriteMs is the age of the write in progress, and 0 without one', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { store } = await openAndRead(overlapAt(0).device);
  const maker = new BlockMaker();
  for (const waitedMs of [7_000, 20]) {
    vi.advanceTimersByTime(1_000);
    expect(store.pendingWriteMs).toBe(0);
    const written = store.write({ blocks: [maker.next()] });
    vi.advanceTimersByTime(waitedMs);
    expect(store.pendingWriteMs).toBe(waitedMs);
    await written;
  }
});
