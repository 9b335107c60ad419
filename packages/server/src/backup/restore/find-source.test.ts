import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import type { HardState } from '@zkl/consensus';
import { openDataFolder, SEGMENT_BYTES_MIN } from '@zkl/log-store';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { resolveOptions } from '../../options/resolve-options.ts';
import {
  corrupt,
  creation,
  directoryOfTest,
  MINUTE_MS,
  TestLog,
  uuidOf,
  writeBackup,
} from '../../testing/test-backups.ts';
import { memberListOf } from '../../testing/test-member-lists.ts';
import type { BackupHead, Until } from '../index.ts';
import { findSource } from './find-source.ts';
import type { Source } from './source-state.ts';

const LOG = new TestLog(6);
const DEFAULTS = resolveOptions({});
const [a, b] = [uuidOf('a'), uuidOf('b')];
const NAMING = { kind: 'nameHistory', id: Buffer.from(a, 'hex'), parent: undefined } as const;
const zxid = (counter: number, epoch = 1) => ({ zxid: { epoch, counter } });
const minute = (minutes: number): Until => ({ timeMs: minutes * MINUTE_MS });

let directory: string;
beforeEach(async () => void (directory = await directoryOfTest(onTestFinished)));

/** Reads the source of a restore into `directory`. This connects to none of the members. */
async function read(until?: Until, from = directory): Promise<Source> {
  return (await findSource(from, { ...DEFAULTS, dataFolder: directory }, until)).read();
}

describe('a data directory', () => {
  interface Contents {
    /** The log starts after this many blocks, with a snapshot from the leader. */
    readonly installedAt?: number;
    readonly snapshotAt?: number;
    readonly notes?: Record<string, string | undefined>;
    readonly hardState?: HardState;
  }

  async function write(log: TestLog, contents: Contents = {}): Promise<void> {
    const { installedAt = 0, snapshotAt, notes = {}, hardState = { acceptedEpoch: 1, currentEpoch: 1 } } = contents;
    const chunksAt = (at: number) => Readable.from(Array.from(log.stateAt(at).snapshot(), (chunk) => chunk.slice()));
    const store = await openDataFolder(directory, { clusterId: 'zkl', serverId: 1, segmentBytes: SEGMENT_BYTES_MIN });
    await store.open();
    if (installedAt > 0) await store.installSnapshot(log.zxidAt(installedAt), chunksAt(installedAt));
    await store.write({ blocks: log.blocks.slice(installedAt), hardState });
    if (snapshotAt !== undefined) await store.saveSnapshot(log.zxidAt(snapshotAt), chunksAt(snapshotAt));
    await store.note(notes);
    await store.close();
  }

  it('keeps the writes that are not known to be committed, and can stop within a block', async () => {
    const log = new TestLog(1).add([creation('/a'), creation('/b')]);
    await write(log, { notes: { members: '1,2' } });
    const { state, ...source } = await read();
    expect([state.digest, source.history]).toEqual([log.stateAt().digest, undefined]);
    expect(source).toMatchObject({ committedZxid: log.zxidAt(1), memberIds: [1, 2], isUntilIdle: false, warnings: [] });
    expect((await read(zxid(2))).state.znodeCount).toBe(3);
    await expect(read(zxid(4))).rejects.toMatchObject({ code: 'CONFIGURATION' });
  });

  it.each([0, 2])(
    'with a log after write %i restores the states that it has, by zxid or time',
    { tags: 'slow' },
    async (installedAt) => {
      await write(LOG, { installedAt, snapshotAt: 4 });
      for (const [length, by] of [
        [2, zxid],
        [3, minute],
        [6, minute],
      ] as const) {
        const { state, isUntilIdle } = await read(by(length));
        expect([state.digest, isUntilIdle]).toEqual([LOG.stateAt(length).digest, length === 6]);
      }
      expect((await read()).state.digest).toBe(LOG.stateAt().digest);
      for (const until of [zxid(installedAt / 2), minute(0.5)]) await expect(read(until)).rejects.toThrow('as old as');
    },
  );

  it('takes the UUID from its log if it has no note of it', async () => {
    await write(new TestLog().add([NAMING]));
    expect((await read()).history).toBe(a);
  });

  it('is refused if it has no write', async () => {
    await write(new TestLog());
    await expect(read()).rejects.toThrow('no data');
  });

  it('is read up to its damage only if `until` names a write before it', async () => {
    await write(LOG);
    const segment = join(
      directory,
      (await readdir(directory)).sort().find((name) => name.startsWith('log-'))!,
    );
    await corrupt(segment, '/znode-3');
    for (const until of [undefined, zxid(3)]) await expect(read(until)).rejects.toMatchObject({ code: 'DAMAGE' });
    expect(await read(zxid(2))).toMatchObject({ isUntilIdle: false, warnings: [expect.stringContaining('damaged')] });
    await corrupt(segment, '/znode-1');
    await expect(read()).rejects.toMatchObject({ code: 'DAMAGE' });
  });

  it.each([
    ['a voter', memberListOf([[1]], [2]), 0],
    ['an observer', memberListOf([[2]], [1]), 1],
  ])('names the members, and warns unless it is of a voter: %s', async (_, list, length) => {
    await write(new TestLog(1).addMembers(list), { notes: { history: b, parent: a } });
    expect(await read()).toMatchObject({ memberIds: [1, 2], highestId: 2, history: b, warnings: { length } });
    await rm(join(directory, 'meta'));
    expect(await read()).toMatchObject({ clusterId: undefined, warnings: [] });
  });

  it.each([
    [1, a],
    [2, b],
  ])('that release 0.2 restored has the UUID that its clients know, in epoch %i', async (acceptedEpoch, history) => {
    const notes = { history: b, parent: a, members: '1,2', 'restored-here': 'yes' };
    await write(LOG, { notes, hardState: { acceptedEpoch, currentEpoch: 0 } });
    expect(await read()).toMatchObject({ history, warnings: [expect.stringContaining('0.2')] });
  });

  it('of another server is locked until it is released, and refused during a restore into it', async () => {
    await write(LOG);
    const options = { ...DEFAULTS, dataFolder: await directoryOfTest(onTestFinished) };
    const found = await findSource(directory, options);
    await expect(findSource(directory, options)).rejects.toMatchObject({ code: 'FOLDER_IN_USE' });
    await found.release?.();
    await rm(join(directory, 'meta'));
    await writeFile(join(directory, 'restore-step'), '');
    await expect(findSource(directory, options)).rejects.toThrow('interrupted');
  });
});

describe('a directory of backups', () => {
  const pathOf = (day: number, uuid = 'bbbbbbbb'): string =>
    join(directory, `zkl-zkl-${uuid}-2026030${day}T020000Z-0000000100000001.zklb`);
  const save = (day: number, length: number, head?: Partial<BackupHead>): Promise<void> =>
    writeBackup(pathOf(day), LOG.stateAt(length), { savedAtMs: day, history: a, ...head });
  const savedAtMs = Date.UTC(2999, 0);

  // Each row has the head of a backup of state 2 from day 1, and the backup from day 2.
  it.each<[string, Partial<BackupHead>, number, Partial<BackupHead>, number | undefined]>([
    ['the same state', {}, 2, {}, 2],
    ['a restored cluster', {}, 3, { history: b, parentHistory: a }, 2],
    ['the first UUID', { history: undefined }, 3, {}, 2],
    ['another cluster id', {}, 3, { clusterId: 'other' }, 1],
    ['only other cluster ids', { clusterId: 'other' }, 3, { clusterId: 'other' }, 2],
    ['a corrected clock', { savedAtMs }, 3, {}, 2],
    ['a clock that is ahead', {}, 3, { savedAtMs }, 2],
    ['an earlier state', {}, 1, {}, undefined],
    ['a cluster that came back empty', {}, 3, { history: b }, undefined],
    ['a corrected clock and another UUID', { savedAtMs }, 3, { history: b }, undefined],
  ])('gives the newest of this cluster, if that continues the others: %s', async (_, first, length, second, day) => {
    await save(1, 2, first);
    await save(2, length, second);
    const outcome = await read().then(({ path }) => path, String);
    expect(outcome).toEqual(day === undefined ? expect.stringContaining('does not continue') : pathOf(day));
  });

  it('may have an unreadable backup only if its name shows that it is older', async () => {
    await expect(read()).rejects.toMatchObject({ code: 'CONFIGURATION' });
    await writeFile(pathOf(1), '');
    await expect(read()).rejects.toThrow(pathOf(1));
    await save(2, 1);
    expect(await read()).toMatchObject({ path: pathOf(2), warnings: [expect.stringContaining(pathOf(1))] });
    await expect(read(zxid(1))).rejects.toMatchObject({ code: 'CONFIGURATION' });
    for (const file of [pathOf(3), pathOf(1, 'aaaaaaaa')]) {
      await writeFile(file, '');
      await expect(read()).rejects.toThrow(file);
      await rm(file);
    }
  });

  it("shows this cluster's highest epoch, even if an older file is restored", async () => {
    await save(1, 1);
    await save(2, 1, zxid(1, 7));
    await save(3, 1, { ...zxid(1, 9), clusterId: 'other' });
    expect(await read(undefined, pathOf(1))).toMatchObject({ epochMax: 7, history: a, isUntilIdle: false });
  });
});

it('a continuous backup shows the UUID in its log, and the epoch and members from after `until`', async () => {
  const log = new TestLog(1).add([NAMING]);
  log.add(undefined, { epoch: 5 }).addMembers(memberListOf([[1, 2]]));
  await log.saveFull(directory, 1, 1);
  await log.saveLog(directory, 1, [1, 4]);
  const source = await read(zxid(2));
  expect(source).toMatchObject({
    kind: 'followFolder',
    history: a,
    epochMax: 5,
    memberIds: [1, 2],
    isUntilIdle: false,
  });
  expect((await read(zxid(2, 5))).isUntilIdle).toBe(true);
});
