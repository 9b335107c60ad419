// Tests what can be read from a directory with several full backups, log files and chains.
import { mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import {
  corrupt,
  creation,
  directoryOfTest,
  MINUTE_MS,
  TestLog,
  uuidOf,
  writeBackup,
  WRONG_DIGEST,
} from '../testing/test-backups.ts';
import { memberListOf } from '../testing/test-member-lists.ts';
import { followPath, listFollowFiles, prunable } from './continuous-backup-file-names.ts';
import { loadBackup, replayChanges, verifyBackup, type ChangeVisitor, type Until } from './index.ts';

const DAMAGED = { code: 'BACKUP_DAMAGED' };
const UNUSABLE = { code: 'BACKUP_UNUSABLE' };
const LOG = new TestLog(12);
const zxid = (counter: number, epoch = 1): Until => ({ zxid: { epoch, counter } });
const minute = (minutes: number): Until => ({ timeMs: minutes * MINUTE_MS });

let directory: string;
beforeEach(async () => void (directory = await directoryOfTest(onTestFinished)));

/**
 * Writes chains such as `2 2-4`: a full backup of state 2, and a log file from there to state 4.
 * Returns the paths by these names.
 */
async function write(chains: string[], log = LOG): Promise<Record<string, string>> {
  const paths: Record<string, string> = {};
  for (const [at, chain] of chains.entries()) {
    for (const name of chain.split(' ')) {
      const [from = 0, to] = name.split('-').map(Number);
      const saving =
        to === undefined ? log.saveFull(directory, at + 1, from) : log.saveLog(directory, at + 1, [from, to]);
      paths[name] = await saving;
    }
  }
  return paths;
}

const WITH_GAP = ['2 2-4 5 4-7', '9 9-11'];
const counterAt = async (until?: Until, path = directory) => (await loadBackup(path, until)).state.appliedZxid.counter;

describe('loading', () => {
  it('restores the states that the directory has, by zxid or by time, and no other', async () => {
    await write(WITH_GAP);
    for (const [length, by] of [
      [2, zxid],
      [4, minute],
      [7, zxid],
      [9, minute],
    ] as const) {
      const { state, latestZxid, warnings } = await loadBackup(directory, by(length));
      expect([state.digest, latestZxid, warnings]).toEqual([LOG.stateAt(length).digest, LOG.zxidAt(11), []]);
    }
    await expect(counterAt(zxid(1))).rejects.toThrow('no earlier state');
    for (const until of [zxid(8), minute(8)]) await expect(counterAt(until)).rejects.toThrow('no log between');
    await expect(counterAt(zxid(12))).rejects.toMatchObject(UNUSABLE);
  });

  it('has no state before its first full backup, although the log starts earlier', async () => {
    await write(['0-4 3']);
    await expect(counterAt(minute(2))).rejects.toThrow('no earlier state');
  });

  it('ignores a backup that somebody else has put into the directory', async () => {
    await write(['1']);
    await writeBackup(join(directory, 'orders.zklb'), LOG.stateAt(2));
    expect(await counterAt()).toBe(1);
  });

  it('stops within a block, and refuses a zxid between two epochs', async () => {
    const log = new TestLog(1).add([creation('/a'), creation('/b')]).add(undefined, { epoch: 3 });
    await write(['1 1-3 3'], log);
    expect((await loadBackup(directory, zxid(2))).state.znodeCount).toBe(3);
    await expect(counterAt(zxid(9))).rejects.toThrow(/no write 0x100000009.* 0x100000003/);
  });

  it('restores a single file only at its own state or later', async () => {
    const file = await LOG.saveFull(directory, 1, 2);
    for (const until of [zxid(2), minute(2), minute(3)]) expect(await counterAt(until, file)).toBe(2);
    for (const until of [zxid(1), minute(1)]) await expect(counterAt(until, file)).rejects.toThrow('an earlier one');
  });

  it('is not stopped by damage in a part that it does not need', async () => {
    const paths = await write(['1 1-2 2-5 4', '7 7-9']);
    await corrupt(paths['2-5']!, '/znode-3');
    await corrupt(paths['7']!, 'release');
    expect([await counterAt(zxid(2)), await counterAt(minute(1)), await counterAt(zxid(4))]).toEqual([2, 1, 4]);
    await expect(counterAt(zxid(3))).rejects.toThrow('--until 0x100000002');
    await expect(counterAt(minute(3))).rejects.toMatchObject(DAMAGED);
  });

  it('finds a time after damage, from the next full backup', async () => {
    const paths = await write(['1 1-2', '3 3-5 4 4-7']);
    await corrupt(paths['3-5']!, '/znode-5');
    expect(await counterAt(minute(6))).toBe(6);
  });

  it('finds a time between two chains that have no write between them', async () => {
    await write(['1 1-2', '2 2-3']);
    expect(await counterAt(minute(2.5))).toBe(2);
  });

  it('dates a full backup by its state if its header has a time after its saving', async () => {
    await LOG.saveFull(directory, 1, 2, { timeMs: 9 * MINUTE_MS, savedAtMs: 3 * MINUTE_MS });
    expect(await counterAt(minute(2))).toBe(2);
  });

  it.each([[['1 1-2 3-4']], [['1 2-3']], [['1 1-2', '3-4']], [['1-2']]])(
    'detects the missing file in %j',
    async (chains) => {
      await write(chains);
      await expect(loadBackup(directory)).rejects.toMatchObject(DAMAGED);
      await expect(verifyBackup(directory)).rejects.toMatchObject(DAMAGED);
    },
  );

  it("refuses another cluster's log", async () => {
    await LOG.saveFull(directory, 1, 1);
    await LOG.saveLog(directory, 1, [1, 2], { history: uuidOf('a') });
    await expect(loadBackup(directory)).rejects.toMatchObject(DAMAGED);
  });

  it.each([
    ['ends earlier', '1 1-2', 1],
    ['lacks a log file', '1 2-3', 1],
    ['is of another chain', '1 1-3', 2],
  ])('does not replace a full backup with a wrong digest by one that %s', async (_, older, chain) => {
    await write([older]);
    await LOG.saveFull(directory, chain, 3, { digest: WRONG_DIGEST });
    await expect(loadBackup(directory)).rejects.toThrow(WRONG_DIGEST);
  });

  it('reports the highest zxid of all chains, and the last member list of the newest', async () => {
    const [first, second] = [memberListOf([[1]]), memberListOf([[1, 2]])];
    await write(['1 1-2 2-9'], new TestLog(8).addMembers(first));
    const log = new TestLog(1).addMembers(first).addMembers(second).add().add();
    const latest = { latestZxid: LOG.zxidAt(9), latestList: { zxid: log.zxidAt(3), list: second } };
    await log.saveFull(directory, 2, 1);
    await log.saveLog(directory, 2, [1, 4]);
    const last = await log.saveLog(directory, 2, [4, 5]);
    expect(await loadBackup(directory, zxid(1))).toMatchObject(latest);

    await rm(last);
    await log.saveLog(directory, 2, [1, 2]);
    await log.saveFull(directory, 2, 3, { memberList: latest.latestList });
    expect(await loadBackup(directory, zxid(1))).toMatchObject(latest);
  });
});

it('retention keeps the whole log of the newest backup when the epoch gets a second digit', async () => {
  const pathAt = (epoch: number, ending: 'zklb' | 'zklw') => followPath(directory, 1, { epoch, counter: 26 }, ending);
  await writeFile(pathAt(9, 'zklb'), '');
  for (const epoch of [9, 10, 11, 16]) await writeFile(pathAt(epoch, 'zklw'), '');
  expect(prunable(await listFollowFiles(directory), 1)).toEqual([]);
});

describe('verifying', () => {
  const ranges = async (path = directory) =>
    (await verifyBackup(path)).map((range) => `${range.head.zxid.counter}-${range.zxid.counter}`).join(' ');

  it.each([
    [WITH_GAP, '2-7 9-11'],
    [['1 1-3 3 4'], '1-3 4-4'],
    [['3 3-5', '1 1-2'], '3-5 1-2'],
  ])('finds in %j the ranges %s', async (chains, expected) => {
    await write(chains);
    expect(await ranges()).toBe(expected);
  });

  it.each(['1-2', '3'])('also reads %s, which the range does not need', async (name) => {
    await corrupt((await write(['1-2 2 2-4 3']))[name]!, 'znode-2');
    await expect(ranges()).rejects.toMatchObject(DAMAGED);
  });

  it('reads the backups in any other directory, oldest first', { tags: 'symlinks' }, async () => {
    await mkdir(join(directory, 'directory.zklb'));
    await writeFile(join(directory, '._a.zklb'), 'attributes');
    await writeBackup(join(directory, 'linked'), LOG.stateAt(1), { savedAtMs: 1 });
    for (const path of [directory, join(directory, 'absent')])
      await expect(ranges(path)).rejects.toMatchObject(UNUSABLE);
    await writeBackup(join(directory, 'a.zklb'), LOG.stateAt(2));
    await symlink('linked', join(directory, 'b.zklb'));
    expect([await ranges(), await ranges(join(directory, 'a.zklb'))]).toEqual(['1-1 2-2', '2-2']);
  });
});

describe('replaying changes', () => {
  /** Describes a replay. The changes up to `since` are in parentheses, if they are separated. */
  async function replay(since?: Until, separatesEarlier = true) {
    const steps: string[] = [];
    const visitor: ChangeVisitor = {
      onState: (state) => steps.push(`state-${state.appliedZxid.counter}`),
      onChange: ({ counter }) => steps.push(`${counter}`),
      onGap: (from, to) => steps.push(`gap-${from.zxid.counter}-${to.zxid.counter}`),
      ...(separatesEarlier && { onEarlierChange: ({ counter }) => steps.push(`(${counter})`) }),
    };
    return { ...(await replayChanges(directory, since, visitor)), steps: steps.join(' ') };
  }

  it.each([
    [WITH_GAP, undefined, 'state-2 3 4 5 6 7 gap-7-9 state-9 10 11'],
    [WITH_GAP, zxid(6), 'state-5 (6) 7 gap-7-9 state-9 10 11'],
    [WITH_GAP, minute(10), 'state-9 (10) 11'],
    [['2 2-3 4'], minute(1), 'state-2 3 gap-3-4 state-4'],
    [['0 0-1', '1 1-2'], undefined, 'state-0 1 2'],
    [['2 2-5', '1 1-2'], minute(3), 'state-2 (3) 4 5 gap-5-1 state-1 2'],
  ])('of %j since %j gives %s', { tags: 'slow' }, async (chains, since, steps) => {
    await write(chains);
    expect(await replay(since)).toMatchObject({ steps, warnings: [] });
  });

  it('reports its range, and warns about a wrong digest', async () => {
    await expect(replay()).rejects.toMatchObject(UNUSABLE);
    await LOG.saveFull(directory, 1, 1, { digest: WRONG_DIGEST });
    await LOG.saveLog(directory, 1, [1, 3]);
    expect(await replay(zxid(2), false)).toMatchObject({
      steps: 'state-1 2 3',
      from: { zxid: LOG.zxidAt(1) },
      to: { zxid: LOG.zxidAt(3) },
      warnings: [expect.stringContaining(WRONG_DIGEST)],
    });
  });
});
