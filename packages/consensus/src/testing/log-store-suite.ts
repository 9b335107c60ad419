import { afterEach, describe, expect, it } from 'vitest';
import { endOf, type Block } from '../core/block.ts';
import { ZXID_ZERO } from '../core/zxid.ts';
import type { LogRead } from '../node/ports.ts';
import { comparableBlock, digest, pattern } from './log-samples.ts';
import { StoreFixture, type LogStoreData, type StoreTest } from './log-store-fixture.ts';
import { MisuseRun } from './log-store-fuzzer.ts';
import { runRandomOperations } from './log-store-model.ts';
import { memberListTests } from './member-list-suite.ts';

/**
 * Defines the tests that every LogStore must pass. Call it in a Vitest file, with a function that
 * creates empty storage.
 *
 * @param seeds - How many random sequences of operations are compared with a model.
 * @param options - With `strict`, the store must also refuse invalid calls and share no bytes with
 *   its caller, as zkl's stores do. A store that only a `ConsensusNode` calls does not need that.
 * @example
 * logStoreSuite('FileLogStore', async () => dataInTemporaryFolder());
 */
export function logStoreSuite(
  name: string,
  makeData: () => Promise<LogStoreData>,
  seeds = 20,
  { strict = false }: { readonly strict?: boolean } = {},
): void {
  describe(`${name} as a LogStore`, () => {
    const started: StoreFixture[] = [];
    afterEach(async () => {
      for (const fixture of started.splice(0)) await fixture.dispose();
    });
    const test: StoreTest = (title, run) =>
      it(title, async (context) => {
        const fixture = new StoreFixture(await makeData(), strict);
        started.push(fixture);
        await fixture.reopen();
        await run(fixture, context);
      });
    describe('appending and reading', () => {
      logTests(test);
      moreLogTests(test);
    });
    describe('truncation', () => truncationTests(test));
    describe('the hard state', () => hardStateTests(test));
    describe('saving snapshots', () => {
      snapshotTests(test);
      purgeTests(test);
    });
    describe('installing a snapshot', () => installationTests(test));
    describe('member lists', () => memberListTests(test));
    if (strict) describe('called by any program', () => strictTests(test, seeds));
    describe('compared with an in-memory model', () => {
      for (let seed = 1; seed <= seeds; seed += 1) {
        test(`gives the same results for random operations, seed ${seed}`, (fixture) =>
          runRandomOperations(seed, fixture));
      }
    });
  });
}

function logTests(test: StoreTest): void {
  test('a new log store has no blocks and no snapshot', async ({ recovered, store }) => {
    expect(recovered).toEqual({
      hardState: { acceptedEpoch: 0, currentEpoch: 0 },
      lastZxid: ZXID_ZERO,
      firstZxid: ZXID_ZERO,
      snapshotZxid: undefined,
      committedZxid: ZXID_ZERO,
      damage: undefined,
    });
    expect(await store.read(ZXID_ZERO, 1000)).toEqual({ kind: 'blocks', blocks: [] });
    expect(await store.openSnapshot()).toBeUndefined();
    expect(store.bytesSinceSnapshot).toBe(0);
  });

  test('returns the appended blocks, both immediately and after a restart', async (fixture) => {
    const blocks = fixture.maker.several(10, { count: 3, payloadBytes: 100 });
    blocks.push(fixture.maker.next({ epoch: 4, payloadBytes: 0 }), ...fixture.maker.several(5));
    for (const block of blocks.slice(0, 5)) await fixture.append(block);
    await fixture.append(...blocks.slice(5));
    expect(await fixture.readAll()).toEqual(blocks.map(comparableBlock));
    const recovered = await fixture.reopen();
    expect(recovered.lastZxid).toEqual(fixture.maker.last);
    expect(recovered.firstZxid).toEqual(ZXID_ZERO);
    expect(recovered.damage).toBeUndefined();
    expect(await fixture.readAll()).toEqual(blocks.map(comparableBlock));
  });

  test('recovers the highest commit point recorded in its blocks', async (fixture) => {
    const [first, second] = [fixture.maker.next({ count: 5 }), fixture.maker.next()];
    await fixture.append(first, second);
    expect((await fixture.reopen()).committedZxid).toEqual(endOf(first));
  });

  test('returns about maxBytes of blocks, and at least one block', async (fixture) => {
    await fixture.append(...fixture.maker.several(20, { payloadBytes: 1000 }));
    const size = async (maxBytes: number): Promise<number> => {
      const read = await fixture.store.read(ZXID_ZERO, maxBytes);
      return read.kind === 'blocks' ? read.blocks.length : -1;
    };
    expect(await size(1)).toBe(1);
    expect(await size(5_500)).toBeGreaterThanOrEqual(3);
    expect(await size(5_500)).toBeLessThanOrEqual(6);
    expect(await size(1_000_000)).toBe(20);
    expect(await fixture.readAll(ZXID_ZERO, 1)).toHaveLength(20);
  });
}

function moreLogTests(test: StoreTest): void {
  test('reports the point of divergence for a zxid that is not in the log', async (fixture) => {
    await fixture.append(
      ...fixture.maker.several(3, { count: 10 }),
      ...fixture.maker.several(3, { epoch: 5, count: 10 }),
    );
    const diverged = async (epoch: number, counter: number): Promise<LogRead> =>
      fixture.store.read({ epoch, counter }, 1000);
    expect(await diverged(1, 15)).toEqual({ kind: 'diverged', at: { epoch: 1, counter: 10 } });
    expect(await diverged(1, 31)).toEqual({ kind: 'diverged', at: { epoch: 1, counter: 30 } });
    expect(await diverged(3, 7)).toEqual({ kind: 'diverged', at: { epoch: 1, counter: 30 } });
    expect(await diverged(5, 5)).toEqual({ kind: 'diverged', at: { epoch: 1, counter: 30 } });
    expect(await diverged(5, 31)).toEqual({ kind: 'diverged', at: { epoch: 5, counter: 30 } });
    expect(await diverged(6, 1)).toEqual({ kind: 'diverged', at: { epoch: 5, counter: 30 } });
    expect(await diverged(0, 5)).toEqual({ kind: 'diverged', at: ZXID_ZERO });
  });

  test('stores large blocks and large batches of blocks', async (fixture) => {
    const blocks = [
      ...fixture.maker.several(2, { payloadBytes: 300_000 }),
      ...fixture.maker.several(50, { payloadBytes: 3_000 }),
    ];
    await fixture.append(...blocks);
    const more = fixture.maker.next({ payloadBytes: 700_000 });
    await fixture.append(more);
    const after = [fixture.maker.next(), fixture.maker.next({ payloadBytes: 400_000 }), fixture.maker.next()];
    for (const block of after) await fixture.append(block);
    await fixture.reopen();
    expect(await fixture.readAll(ZXID_ZERO, 100_000)).toEqual([...blocks, more, ...after].map(comparableBlock));
  });
}

function truncationTests(test: StoreTest): void {
  test('removes the blocks after a zxid, and appends from there', async (fixture) => {
    const blocks = fixture.maker.several(6, { count: 2 });
    await fixture.append(...blocks);
    const to = endOf(blocks[2] as Block);
    await fixture.store.write({ truncateTo: to, blocks: [] });
    expect(await fixture.readAll()).toEqual(blocks.slice(0, 3).map(comparableBlock));
    expect(await fixture.store.read(endOf(blocks[4] as Block), 1000)).toEqual({ kind: 'diverged', at: to });
    fixture.maker.goOnFrom(to);
    const after = fixture.maker.several(2, { epoch: 2 });
    await fixture.append(...after);
    const recovered = await fixture.reopen();
    expect(recovered.lastZxid).toEqual(fixture.maker.last);
    expect(await fixture.readAll()).toEqual([...blocks.slice(0, 3), ...after].map(comparableBlock));
  });

  test('truncates, appends and stores the hard state in one write', async (fixture) => {
    const blocks = fixture.maker.several(4);
    await fixture.append(...blocks);
    fixture.maker.goOnFrom(endOf(blocks[0] as Block));
    const after = fixture.maker.several(3, { epoch: 9 });
    await fixture.store.write({
      truncateTo: endOf(blocks[0] as Block),
      blocks: after,
      hardState: { acceptedEpoch: 9, currentEpoch: 8 },
    });
    expect(await fixture.readAll()).toEqual([blocks[0] as Block, ...after].map(comparableBlock));
    const recovered = await fixture.reopen();
    expect(recovered.hardState).toEqual({ acceptedEpoch: 9, currentEpoch: 8 });
    expect(await fixture.readAll()).toEqual([blocks[0] as Block, ...after].map(comparableBlock));
  });

  test('the log can be truncated to nothing repeatedly', async (fixture) => {
    for (let epoch = 1; epoch <= 5; epoch += 1) {
      fixture.maker.goOnFrom(ZXID_ZERO);
      await fixture.store.write({ truncateTo: ZXID_ZERO, blocks: fixture.maker.several(3, { epoch }) });
    }
    expect(await fixture.readAll()).toHaveLength(3);
    await fixture.store.write({ truncateTo: ZXID_ZERO, blocks: [] });
    const recovered = await fixture.reopen();
    expect([recovered.firstZxid, recovered.lastZxid]).toEqual([ZXID_ZERO, ZXID_ZERO]);
    expect(await fixture.readAll()).toEqual([]);
  });

  test('changes nothing if the zxid is the end of the log', async (fixture) => {
    const blocks = fixture.maker.several(2);
    await fixture.append(...blocks);
    await fixture.store.write({ truncateTo: fixture.maker.last, blocks: [] });
    await fixture.reopen();
    expect(await fixture.readAll()).toEqual(blocks.map(comparableBlock));
  });

  test('truncating the log removes the snapshots after the truncation point', async (fixture) => {
    const blocks = fixture.maker.several(6);
    await fixture.append(...blocks);
    await fixture.store.saveSnapshot(endOf(blocks[1] as Block), [pattern(10, 1)]);
    await fixture.store.saveSnapshot(endOf(blocks[4] as Block), [pattern(10, 2)]);
    await fixture.store.write({ truncateTo: endOf(blocks[2] as Block), blocks: [] });
    // The previous snapshot remains, unless the store keeps only one.
    const left = (await fixture.readSnapshot())?.zxid;
    expect([undefined, endOf(blocks[1] as Block)]).toContainEqual(left);
    const recovered = await fixture.reopen();
    expect(recovered.snapshotZxid).toEqual(left);
    expect(recovered.lastZxid).toEqual(endOf(blocks[2] as Block));
  });
}

function hardStateTests(test: StoreTest): void {
  test('has its last written value after a restart', async (fixture) => {
    for (let epoch = 1; epoch <= 5; epoch += 1) {
      const hardState = { acceptedEpoch: epoch * 100, currentEpoch: epoch };
      await fixture.store.write({ blocks: [], hardState });
      if (epoch % 2 === 0) expect((await fixture.reopen()).hardState).toEqual(hardState);
    }
    expect((await fixture.reopen()).hardState).toEqual({ acceptedEpoch: 500, currentEpoch: 5 });
  });

  test('is unaffected by appends, snapshots and truncations', async (fixture) => {
    await fixture.store.write({ blocks: [], hardState: { acceptedEpoch: 7, currentEpoch: 6 } });
    const blocks = fixture.maker.several(3);
    await fixture.append(...blocks);
    await fixture.store.write({ truncateTo: endOf(blocks[1] as Block), blocks: [] });
    await fixture.store.saveSnapshot(endOf(blocks[0] as Block), []);
    await fixture.store.installSnapshot({ epoch: 8, counter: 1 }, stream([pattern(5, 5)]));
    expect((await fixture.reopen()).hardState).toEqual({ acceptedEpoch: 7, currentEpoch: 6 });
  });
}

function snapshotTests(test: StoreTest): void {
  test('openSnapshot returns the newest snapshot', async (fixture) => {
    const chunks = [pattern(3, 1), new Uint8Array(0), pattern(200_000, 2), pattern(70_000, 3)];
    for (const kind of ['sync', 'async'] as const) {
      await fixture.append(...fixture.maker.several(3));
      const zxid = fixture.maker.last;
      await fixture.store.saveSnapshot(zxid, kind === 'sync' ? chunks : stream(chunks));
      expect(await fixture.readSnapshot()).toEqual({ zxid, state: digest(Buffer.concat(chunks)) });
      expect((await fixture.reopen()).snapshotZxid).toEqual(zxid);
      expect(await fixture.readSnapshot()).toEqual({ zxid, state: digest(Buffer.concat(chunks)) });
    }
  });

  test('stores a snapshot of an empty state', async (fixture) => {
    await fixture.append(fixture.maker.next());
    await fixture.store.saveSnapshot(fixture.maker.last, []);
    await fixture.reopen();
    expect(await fixture.readSnapshot()).toEqual({ zxid: fixture.maker.last, state: digest(new Uint8Array(0)) });
  });

  test('changes nothing if the stream of chunks fails', async (fixture) => {
    await fixture.append(...fixture.maker.several(3));
    await fixture.store.saveSnapshot({ epoch: 1, counter: 1 }, [pattern(9, 9)]);
    await expect(fixture.store.saveSnapshot(fixture.maker.last, failing([pattern(100_000, 1)]))).rejects.toThrow(
      'gone wrong',
    );
    expect((await fixture.readSnapshot())?.zxid).toEqual({ epoch: 1, counter: 1 });
    await fixture.append(fixture.maker.next());
    expect((await fixture.reopen()).snapshotZxid).toEqual({ epoch: 1, counter: 1 });
    expect((await fixture.readAll({ epoch: 1, counter: 1 })).length).toBe(3);
  });

  test('allows writes and reads while a snapshot is being saved', async (fixture) => {
    await fixture.append(...fixture.maker.several(3));
    const zxid = fixture.maker.last;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for (let at = 0; at < 5; at += 1) {
        await fixture.append(fixture.maker.next());
        expect(await fixture.readAll()).toHaveLength(4 + at);
        yield pattern(10_000, at);
      }
    }
    await fixture.store.saveSnapshot(zxid, chunks());
    const recovered = await fixture.reopen();
    expect(recovered.snapshotZxid).toEqual(zxid);
    expect(recovered.lastZxid).toEqual(fixture.maker.last);
    expect(await fixture.readAll(zxid)).toHaveLength(5);
  });
}

function strictTests(test: StoreTest, seeds: number): void {
  for (let seed = 1; seed <= seeds; seed += 1) {
    test(`refuses or keeps each call, valid or not, seed ${seed}`, async (fixture) => {
      await new MisuseRun(seed, fixture).run();
    });
  }

  test('shares no bytes of a large snapshot with its writer or its reader', async (fixture) => {
    const bytes = pattern(1_200_000, 1);
    const state = digest(bytes);
    const saved = fixture.store.saveSnapshot(ZXID_ZERO, [bytes]);
    bytes.fill(0);
    await saved;
    expect(await fixture.readSnapshot()).toEqual({ zxid: ZXID_ZERO, state });
  });

  test('restarts from a snapshot beyond the log, unless a truncation has removed it', async (fixture) => {
    const zxid = { epoch: 1, counter: 5 };
    await fixture.store.saveSnapshot(zxid, [pattern(10, 1)]);
    await fixture.append(fixture.maker.next());
    await fixture.store.write({ truncateTo: fixture.maker.last, blocks: [] });
    expect(await fixture.reopen()).toMatchObject({ lastZxid: fixture.maker.last, snapshotZxid: undefined });
    await fixture.store.saveSnapshot(zxid, [pattern(10, 1)]);
    expect(await fixture.reopen()).toMatchObject({ lastZxid: zxid, snapshotZxid: zxid, damage: undefined });
  });

  test('discards a snapshot whose blocks are truncated while it is being saved', async (fixture) => {
    await fixture.append(...fixture.maker.several(3));
    async function* chunks(): AsyncGenerator<Uint8Array> {
      await fixture.store.write({ truncateTo: ZXID_ZERO, blocks: [] });
      yield pattern(10, 1);
    }
    const saved = fixture.store.saveSnapshot(fixture.maker.last, chunks());
    await expect(saved).rejects.toMatchObject({ code: 'SNAPSHOT_OVERTAKEN' });
    expect(await fixture.reopen()).toMatchObject({ lastZxid: ZXID_ZERO, snapshotZxid: undefined });
  });
}

function purgeTests(test: StoreTest): void {
  test('bytesSinceSnapshot counts the log after the newest snapshot', async (fixture) => {
    await fixture.append(...fixture.maker.several(3, { payloadBytes: 1000 }));
    expect(fixture.store.bytesSinceSnapshot).toBeGreaterThanOrEqual(3000);
    expect(fixture.store.sizeBytes).toBeGreaterThanOrEqual(3000);
    await fixture.store.saveSnapshot(fixture.maker.last, [pattern(10, 1)]);
    expect(fixture.store.bytesSinceSnapshot).toBe(0);
    await fixture.append(fixture.maker.next({ payloadBytes: 1000 }));
    expect(fixture.store.bytesSinceSnapshot).toBeGreaterThanOrEqual(1000);
  });

  test('never purges the log after the newest snapshot', async (fixture) => {
    for (let round = 0; round < 10; round += 1) {
      await fixture.append(...fixture.maker.several(20, { payloadBytes: 3_000 }));
      const zxid = fixture.maker.last;
      const behind = fixture.maker.several(2, { payloadBytes: 3_000 });
      await fixture.append(...behind);
      await fixture.store.saveSnapshot(zxid, [pattern(100, round)]);
      expect(await fixture.readAll(zxid)).toEqual(behind.map(comparableBlock));
      const recovered = await fixture.reopen();
      expect(recovered.damage).toBeUndefined();
      expect(await fixture.readAll(recovered.snapshotZxid)).toEqual(behind.map(comparableBlock));
      const begin = await fixture.store.read(ZXID_ZERO, 1);
      expect(begin.kind).toBe(recovered.firstZxid.counter === 0 ? 'blocks' : 'gone');
    }
  });
}

function installationTests(test: StoreTest): void {
  const zxid = { epoch: 7, counter: 70 };

  test('installing a snapshot replaces the log and all older snapshots', async (fixture) => {
    await fixture.append(...fixture.maker.several(5));
    await fixture.store.saveSnapshot(fixture.maker.last, [pattern(10, 1)]);
    await fixture.append(...fixture.maker.several(5));
    const chunks = [pattern(100_000, 3), pattern(5, 4)];
    await fixture.store.installSnapshot(zxid, stream(chunks));
    const check = async (): Promise<void> => {
      expect(await fixture.readSnapshot()).toEqual({ zxid, state: digest(Buffer.concat(chunks)) });
      expect(await fixture.store.read(zxid, 1000)).toEqual({ kind: 'blocks', blocks: [] });
      expect(await fixture.store.read({ epoch: 1, counter: 5 }, 1000)).toEqual({ kind: 'gone' });
      expect(await fixture.store.read({ epoch: 7, counter: 71 }, 1000)).toEqual({ kind: 'diverged', at: zxid });
      expect(fixture.store.bytesSinceSnapshot).toBe(0);
    };
    await check();
    const recovered = await fixture.reopen();
    expect(recovered).toMatchObject({ firstZxid: zxid, lastZxid: zxid, snapshotZxid: zxid, damage: undefined });
    await check();
  });

  test("lets the log continue from the snapshot's zxid", async (fixture) => {
    await fixture.append(...fixture.maker.several(5));
    await fixture.store.installSnapshot(zxid, stream([pattern(10, 1)]));
    fixture.maker.goOnFrom(zxid);
    const blocks = [...fixture.maker.several(2), ...fixture.maker.several(2, { epoch: 8 })];
    await fixture.append(...blocks);
    expect(await fixture.readAll(zxid)).toEqual(blocks.map(comparableBlock));
    const recovered = await fixture.reopen();
    expect(recovered).toMatchObject({ firstZxid: zxid, lastZxid: fixture.maker.last, snapshotZxid: zxid });
    expect(await fixture.readAll(zxid)).toEqual(blocks.map(comparableBlock));
  });

  test('accepts a snapshot that is older than the data it replaces', async (fixture) => {
    const blocks = fixture.maker.several(6);
    await fixture.append(...blocks);
    await fixture.store.saveSnapshot(endOf(blocks[3] as Block), [pattern(10, 1)]);
    const earlier = endOf(blocks[1] as Block);
    await fixture.store.installSnapshot(earlier, stream([pattern(10, 2)]));
    expect(await fixture.reopen()).toMatchObject({ firstZxid: earlier, lastZxid: earlier, snapshotZxid: earlier });
    expect((await fixture.readSnapshot())?.state).toBe(digest(pattern(10, 2)));
  });

  test('changes nothing if the stream of chunks fails', async (fixture) => {
    const blocks = fixture.maker.several(5);
    await fixture.append(...blocks);
    await fixture.store.saveSnapshot(endOf(blocks[1] as Block), [pattern(10, 1)]);
    await expect(fixture.store.installSnapshot(zxid, failing([pattern(100_000, 1)]))).rejects.toThrow('gone wrong');
    const more = fixture.maker.next();
    await fixture.append(more);
    const check = async (): Promise<void> => {
      expect(await fixture.readAll(endOf(blocks[1] as Block))).toEqual([...blocks.slice(2), more].map(comparableBlock));
      expect((await fixture.readSnapshot())?.zxid).toEqual(endOf(blocks[1] as Block));
    };
    await check();
    await fixture.reopen();
    await check();
  });
}

export async function* stream(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) {
    await Promise.resolve();
    yield chunk;
  }
}

async function* failing(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* stream(chunks);
  throw new Error('gone wrong');
}
