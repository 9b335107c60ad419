import { Readable } from 'node:stream';
import { COUNTER_MAX, joinOperations, ZXID_ZERO, type Zxid } from '@zkl/consensus';
import { BlockMaker } from '@zkl/consensus/testing';
import { sample } from '@zkl/dev-tools/sample';
import { seedRange } from '@zkl/dev-tools/seeds';
import { expect, test } from 'vitest';
import { MemoryDisk } from './disk/memory-disk.ts';
import type { FileLogStore } from './file-log-store.ts';
import { openAndRead } from './testing/test-store.ts';

const bytesOf = (...texts: string[]): Buffer[] => texts.map((text) => Buffer.from(text));

async function textsOf(store: FileLogStore, after?: Zxid): Promise<string[]> {
  const texts: string[] = [];
  for await (const { data } of store.entries(after)) {
    texts.push(Buffer.from(data).toString());
    data.fill(0);
  }
  return texts;
}

test.each(seedRange(sample(1, 4)))(
  'entries survive reused buffers, refusals, snapshots and restarts, seed %i',
  async (seed) => {
    let state = seed;
    const random = (below: number): number => (state = (state * 48_271) % 0x7fff_ffff) % below;
    const device = new MemoryDisk();
    const options = { cacheBytes: 3000, segmentBytes: 4096 + random(999) };
    let { store } = await openAndRead(device, options);
    const all: string[] = [];
    let compacted = 0;
    const append = async (): Promise<void> => {
      const texts = Array.from({ length: 1 + random(3) }, () => `${random(999)}`.repeat(random(200)));
      const counter = all.push(...texts);
      const entries = bytesOf(...texts);
      const appended = store.append(entries);
      for (const entry of entries) entry.fill(0);
      expect(await appended).toEqual({ epoch: 1, counter });
    };
    for (let step = 0; step < 60; step += 1) {
      const calls = Array.from({ length: 1 + random(3) }, append);
      const invalid = ['text', [Buffer.from('a'), 'b'], Buffer.from('a'), undefined][random(4)];
      await expect(store.append(invalid as never)).rejects.toThrow('entries');
      if (random(4) === 0) {
        await store.close();
        ({ store } = await openAndRead(device, options));
      }
      await Promise.all(calls);
      if (random(4) === 0) {
        compacted += random(all.length - compacted + 1);
        await store.saveSnapshot({ epoch: 1, counter: compacted }, []);
      }
      expect(await textsOf(store)).toEqual(all.slice(compacted));
    }
    await expect(textsOf(store, ZXID_ZERO)).rejects.toThrow('purged');
  },
);

test('overlapping appends share disk writes, up to a limit', { tags: 'slow' }, async () => {
  let writes = 0;
  const { store } = await openAndRead(new MemoryDisk(), { onSynced: () => (writes += 1), segmentBytes: 1 << 23 });
  const entries = bytesOf('a');
  const outcomes = await Promise.allSettled(Array.from({ length: 65_538 }, () => store.append(entries)));
  expect(outcomes.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'STORE_BUSY' } }]);
  expect(writes).toBe(2);
});

test('appending nothing returns the end of the log', async () => {
  const { store } = await openAndRead(new MemoryDisk());
  expect(await store.append([])).toEqual(ZXID_ZERO);
});

test('append waits for a restart after a snapshot beyond the log, and outlasts the counter', async () => {
  const device = new MemoryDisk();
  const first = (await openAndRead(device)).store;
  await first.saveSnapshot({ epoch: 1, counter: 1 }, []);
  await expect(first.append(bytesOf('a', 'b'))).rejects.toMatchObject({ code: 'ARGUMENT_INVALID' });
  await first.saveSnapshot({ epoch: 1, counter: COUNTER_MAX - 1 }, []);
  await first.close();
  const { store } = await openAndRead(device);
  expect(await store.append(bytesOf('a', 'b'))).toEqual({ epoch: 2, counter: 2 });
  expect(await textsOf(store)).toEqual(['a', 'b']);
});

test('entries skips blocks without writes', async () => {
  const { store } = await openAndRead(new MemoryDisk());
  await store.write({ blocks: [new BlockMaker().next({ payloadBytes: 0 })] });
  await store.append(bytesOf('', 'a'));
  expect(await textsOf(store)).toEqual(['', 'a']);
});

test('entries names a payload that append did not write', async () => {
  const { store } = await openAndRead(new MemoryDisk());
  await store.write({ blocks: [new BlockMaker().next()] });
  await expect(textsOf(store)).rejects.toThrow('use read()');
});

test('a damaged log is neither read nor continued until the loss is accepted', async () => {
  const { store } = await openAndRead(new MemoryDisk());
  await store.noteDamage('a bad sector');
  await expect(store.append(bytesOf('a'))).rejects.toMatchObject({ code: 'LOG_DAMAGED' });
  await expect(textsOf(store)).rejects.toMatchObject({ code: 'LOG_DAMAGED' });
  await store.write({ blocks: [], repaired: true });
  await store.append(bytesOf('b'));
  expect(await textsOf(store)).toEqual(['b']);
});

test("append refuses a replica's log", async () => {
  const { store } = await openAndRead(new MemoryDisk());
  await store.write({ blocks: [], hardState: { acceptedEpoch: 1, currentEpoch: 1 } });
  await expect(store.append(bytesOf('a'))).rejects.toThrow('propose()');
});

test('a snapshot during another one is refused, and may be retried', async () => {
  const { store } = await openAndRead(new MemoryDisk());
  const [first, second] = await Promise.all([store.append(bytesOf('a')), store.append(bytesOf('b'))]);
  const saved = store.saveSnapshot(first, bytesOf('a'));
  await expect(store.saveSnapshot(second, bytesOf('ab'))).rejects.toMatchObject({ code: 'STORE_BUSY' });
  await saved;
  expect(await textsOf(store)).toEqual(['b']);
  await store.saveSnapshot(second, bytesOf('ab'));
  expect(await textsOf(store)).toEqual([]);
});

test('an append that would fit fails behind one that finds the disk full', async () => {
  const device = new MemoryDisk();
  const { store } = await openAndRead(device);
  await store.append(bytesOf('before'));
  device.capacityBytes = device.usedBytes;
  const appends = ['large'.repeat(10_000), 'fits'].map((text) => store.append(bytesOf(text)));
  await Promise.all(appends.map((append) => expect(append).rejects.toMatchObject({ code: 'DISK_FULL' })));
  await store.append(bytesOf('fits'));
  expect(await textsOf(store)).toEqual(['before', 'fits']);
});

test('append uses the last zxid of the last epoch, and then refuses', async () => {
  const { store } = await openAndRead(new MemoryDisk());
  const epoch = 0xffff_ffff;
  await store.installSnapshot({ epoch, counter: COUNTER_MAX - 1 }, Readable.from([]));
  expect(await store.append(bytesOf('a'))).toEqual({ epoch, counter: COUNTER_MAX });
  await expect(store.append(bytesOf('b'))).rejects.toMatchObject({ code: 'ARGUMENT_INVALID' });
});

test.each([
  ['no array', undefined],
  ['an entry of another type', [new Uint16Array(1)]],
  ['more than fits into a block', [Object.defineProperty(new Uint8Array(), 'byteLength', { value: 2 ** 53 })]],
])('append refuses %s', async (_, entries) => {
  const { store } = await openAndRead(new MemoryDisk());
  await expect(store.append(entries as never)).rejects.toMatchObject({ code: 'ARGUMENT_INVALID' });
});

test('entries refuses a block with fewer entries than zxids', async () => {
  const { store } = await openAndRead(new MemoryDisk());
  await store.write({
    blocks: [{ ...new BlockMaker().next({ count: 2 }), payload: joinOperations(bytesOf('abc'), 3) }],
  });
  await expect(textsOf(store)).rejects.toThrow('use read()');
});
