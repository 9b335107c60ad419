import { existsSync, readdirSync } from 'node:fs';
import fsp, { chown, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { digest, pattern } from '@zkl/consensus/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { segmentName, snapshotName } from './base/format.ts';
import { openDataFolder } from './data-directory.ts';
import { lockFolder } from './directory/directory-lock.ts';
import { writeIdentity } from './directory/identity.ts';
import { nodeDisk } from './disk/node-disk.ts';
import { RestoreTarget, type RestoredData } from './restore-target.ts';
import { readSnapshot } from './testing/test-store.ts';
import { replace } from './testing/stub-node-builtins.ts';

const SELF = { clusterId: 'orders', serverId: 1 };
let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'zkl-restore-target-'));
});
afterEach(() => rm(directory, { recursive: true }));

function dataOf(epoch: number): RestoredData {
  return {
    zxid: { epoch, counter: 1 },
    chunks: [pattern(50, epoch)],
    hardState: { acceptedEpoch: epoch, currentEpoch: epoch },
    notes: { history: `uuid-${epoch}` },
    format: 2,
    segmentBytes: 4096,
  };
}

async function withTarget<T>(use: (target: RestoreTarget) => Promise<T>, identity = SELF): Promise<T> {
  const target = await RestoreTarget.open(directory, identity);
  try {
    return await use(target);
  } finally {
    await target.close();
  }
}

const restore = (epoch: number): Promise<string | undefined> =>
  withTarget((target) => target.prepare(dataOf(epoch)).then(() => target.commit()));

/** Returns `accepted` or an error code, and checks that the directory is unlocked again. */
async function outcomeFor(identity = SELF): Promise<string> {
  const outcome = await withTarget(() => Promise.resolve('accepted'), identity).catch(
    ({ code }: { code: string }) => code,
  );
  expect(readdirSync(directory).filter((name) => name.startsWith('lock'))).toEqual([]);
  return outcome;
}

it('keeps the data that each restore replaces, and remembers its highest epoch', async () => {
  expect(await restore(9)).toBeUndefined();
  expect(await restore(3)).toBe(join(directory, 'before-restore-1'));
  expect(await restore(4)).toBe(join(directory, 'before-restore-2'));
  await mkdir(join(directory, 'set-aside-1'));
  expect(await withTarget((target) => target.past())).toEqual({ history: 'uuid-4', epochMax: 9 });
});

it('commits only the data that was prepared last', async () => {
  await withTarget(async (target) => {
    await target.prepare({ ...dataOf(9), notes: { abandoned: 'yes' } });
    await target.prepare(dataOf(3));
    await target.commit();
  });
  expect(readdirSync(directory).filter((name) => name.includes('restore'))).toEqual([]);
  await withTarget((target) => target.prepare(dataOf(5)));
  expect(existsSync(join(directory, 'restore-new'))).toBe(false);

  const { zxid, hardState, notes, format } = dataOf(3);
  const store = await openDataFolder(directory, SELF);
  expect(await store.open()).toMatchObject({ lastZxid: zxid, hardState, damage: undefined });
  expect([Object.fromEntries(store.notes), store.format]).toEqual([notes, format]);
  expect(await readSnapshot(store)).toEqual({ zxid, state: digest(pattern(50, 3)) });
  await store.close();
});

it.each([{ notes: { history: 'two\nlines' } }, { hardState: { acceptedEpoch: -1, currentEpoch: 0 } }])(
  'refuses to prepare %j',
  async (invalid) => {
    await expect(withTarget((target) => target.prepare({ ...dataOf(1), ...invalid }))).rejects.toThrow(/history|Epoch/);
    expect(readdirSync(directory)).toEqual([]);
  },
);

it("refuses a directory on NFS that has another machine's lock file", async () => {
  await restore(3);
  const holder = JSON.stringify({ pid: 2 ** 30, started: '1', host: 'db2' });
  await writeFile(join(directory, 'lock'), holder);
  replace(fsp, 'statfs', () => Promise.resolve({ type: 0x6969 }));
  // The source of a restore is locked like this.
  await (await lockFolder(directory, 'skipLock')).release();
  await expect(restore(4)).rejects.toThrow('in use on db2');
  await expect(openDataFolder(directory, SELF)).rejects.toThrow('in use on db2');
  expect(await readFile(join(directory, 'lock'), 'utf8')).toBe(holder);

  await (await lockFolder(directory, 'replace')).release();
  expect(existsSync(join(directory, 'lock'))).toBe(false);
  await restore(4);
});

it('rolls back an interrupted restore before it checks the owner', async () => {
  await mkdir(join(directory, 'before-restore-1'));
  await writeIdentity(nodeDisk(), join(directory, 'before-restore-1'), SELF);
  await writeFile(join(directory, 'restore-step'), 'out before-restore-1\n');
  expect(await outcomeFor({ ...SELF, serverId: 2 })).toBe('FOLDER_OF_OTHER_SERVER');
  expect(await outcomeFor({ ...SELF, clusterId: '' })).toBe('ARGUMENT_INVALID');
  expect(readdirSync(directory).sort()).toEqual(['before-restore-1', 'meta']);
});

it.each([
  [['photo.jpg'], 'FOLDER_FOREIGN'],
  [['restore-step'], 'FOLDER_DAMAGED'],
  [['restore-new', 'before-restore-1', 'set-aside-2'], 'accepted'],
  [['meta', 'hard-state'], 'accepted'],
  [[segmentName(1)], 'accepted'],
  [[snapshotName({ epoch: 1, counter: 1 })], 'accepted'],
])('a directory with the unreadable files %j is %s', async (names, outcome) => {
  for (const name of names) await writeFile(join(directory, name), 'x');
  expect(await outcomeFor()).toBe(outcome);
});

it('refuses the directory of a later release', async () => {
  await writeIdentity(nodeDisk(), directory, SELF, 99);
  expect(await outcomeFor()).toBe('FOLDER_FORMAT_UNKNOWN');
});

it.each([
  [0, 'FOLDER_NOT_WRITABLE'],
  [65_534, 'accepted'],
])("a restore by user %i into an ordinary user's directory is %s", { tags: 'modes' }, async (user, outcome) => {
  await writeIdentity(nodeDisk(), directory, SELF);
  if (process.geteuid?.() === 0) await chown(join(directory, 'meta'), 65_534, 65_534);
  replace(process, 'geteuid', () => user);
  expect(await outcomeFor()).toBe(outcome);
});
