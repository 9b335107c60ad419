import { appendFile, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { joinOperations, ZXID_ZERO, type Block, type Zxid } from '@zkl/consensus';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { encodeCommand, LEVEL_MAX } from '@zkl/wire';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { inspectFollowFolder } from '../bin/inspect-continuous-backup.ts';
import { writeBackup } from '../testing/test-backups.ts';
import { followPath } from './continuous-backup-file-names.ts';
import { FollowDirectory } from './continuous-backup-directory.ts';
import { FRAME, FrameWriter, withFrames } from './frames.ts';
import { loadBackup } from './load-backup.ts';
import { LogAppender } from './log-file.ts';
import { joinRecords } from './records.ts';
import { replayChanges } from './replay-changes.ts';
import { verifyBackup } from './verify-backup.ts';

const WRONG = 'ff'.repeat(8);
const zxidAt = (counter: number): Zxid => (counter === 0 ? ZXID_ZERO : { epoch: 1, counter });

let folder: string;
let log: LogAppender;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'zkl-follow-'));
  log = await LogAppender.create(followPath(folder, 1, zxidAt(1), 'zklw'), { history: undefined, after: zxidAt(1) });
});
afterEach(async () => {
  await log.close();
  await rm(folder, { recursive: true });
});

function blockAt(counter: number, text = 'right'): Block {
  const write = encodeCommand({ kind: 'create', path: `/${counter}`, data: Buffer.from(text), mode: 'persistent' });
  const { epoch: prevEpoch, counter: prevCounter } = zxidAt(counter - 1);
  const place = { epoch: 1, firstCounter: counter, prevEpoch, prevCounter, committedEpoch: 0, committedCounter: 0 };
  return {
    ...place,
    leader: 1,
    count: 1,
    timeMs: counter,
    payload: joinOperations([write], write.byteLength),
    record: undefined,
  };
}

function stateAt(counter: number, text?: string): ZnodeStateMachine {
  const state = new ZnodeStateMachine();
  for (let at = 1; at <= counter; at++) state.apply(blockAt(at, text));
  return state;
}

function save(state: ZnodeStateMachine, digest = state.digest, chain = 1): Promise<void> {
  const head = { digest, savedAtMs: 1, members: [{ id: 1, address: 'a:1' }] };
  return writeBackup(followPath(folder, chain, state.appliedZxid, 'zklb'), state, head);
}

const append = (counter: number, digest = stateAt(counter).digest) =>
  log.append(joinRecords([blockAt(counter)]), digest);

async function expectRestored(counter: number): Promise<void> {
  const { digest } = stateAt(counter);
  const { state, warnings } = await loadBackup(folder);
  expect([state.digest, warnings]).toEqual([digest, []]);
  expect(await verifyBackup(folder)).toMatchObject([{ digest }]);
}

it('restores past wrong digests, in the log or a full backup, if a later one matches', async () => {
  await save(stateAt(1), WRONG);
  await append(2, WRONG);
  await append(3);
  await expectRestored(3);
});

it('restores a log that ends with wrong digests only with --until, and warns', async () => {
  await save(stateAt(1));
  await append(2, WRONG);
  await append(3, WRONG);
  await expect(loadBackup(folder)).rejects.toThrow(/--until 0x100000001\. .* --until 0x100000003$/);
  await expect(verifyBackup(folder)).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
  const { state, warnings } = await loadBackup(folder, { zxid: zxidAt(3) });
  expect([state.digest, warnings]).toEqual([stateAt(3).digest, [expect.stringContaining('not verified')]]);
});

it('stores a changed digest without a write, and accepts a zxid if any of its digests matches', async () => {
  await save(stateAt(1));
  await append(2, WRONG);
  for (const digest of [stateAt(2).digest, WRONG]) await log.append(new Uint8Array(0), digest);
  await expectRestored(2);
  const { bytes } = log;
  await log.append(new Uint8Array(0), WRONG);
  expect(log.bytes).toBe(bytes);
});

it.each([1, 2])('uses the other full backup if number %i has the state of a diverged server', async (diverged) => {
  for (const counter of [1, 2]) await save(stateAt(counter, counter === diverged ? 'wrong' : undefined));
  await append(2);
  await append(3);
  await expectRestored(3);
});

it('restores a time from its own chain, although a later chain has lower zxids', async () => {
  await save(stateAt(1));
  for (const counter of [2, 3]) await append(counter);
  const other = new ZnodeStateMachine();
  other.apply({ ...blockAt(1, 'other'), timeMs: 50 });
  await save(other, other.digest, 2);
  expect((await loadBackup(folder, { timeMs: 2 })).state.digest).toBe(stateAt(2).digest);
  expect((await loadBackup(folder, { timeMs: 50 })).state.digest).toBe(other.digest);
  await expect(loadBackup(folder, { timeMs: 20 })).rejects.toThrow('has no log between');
});

it('dates a backup by its saving if its state has only a time from the future', { tags: 'slow' }, async () => {
  const state = new ZnodeStateMachine();
  state.apply({ ...blockAt(1), timeMs: Date.now() + 86_400_000 });
  state.apply({ ...blockAt(2), timeMs: 0 });
  await save(state);
  const loaded = await loadBackup(followPath(folder, 1, zxidAt(2), 'zklb'), { timeMs: 1 });
  expect(loaded.state.digest).toBe(state.digest);
});

const UPGRADE = { code: 'BACKUP_UNUSABLE', message: expect.stringContaining('upgrade this program') as unknown };

async function expectUpgradeAdvice(): Promise<void> {
  const visitor = { onState: vi.fn(), onChange: vi.fn(), onGap: vi.fn() };
  await expect(verifyBackup(folder)).rejects.toMatchObject(UPGRADE);
  await expect(loadBackup(folder)).rejects.toMatchObject(UPGRADE);
  await expect(loadBackup(folder, { timeMs: 9 })).rejects.toMatchObject(UPGRADE);
  await expect(replayChanges(folder, undefined, visitor)).rejects.toMatchObject(UPGRADE);
}

it(
  'asks for an upgrade at a newer feature level, but restores up to it and keeps copying',
  { tags: 'slow' },
  async () => {
    await save(stateAt(1));
    await append(2);
    const { limits } = stateAt(1).rules;
    const history = { id: new Uint8Array(16).fill(1) };
    const raise = encodeCommand({ kind: 'raiseLevel', level: LEVEL_MAX + 1, limits, history });
    await log.append(joinRecords([{ ...blockAt(3), payload: joinOperations([raise], raise.byteLength) }]), WRONG);
    await expectUpgradeAdvice();
    expect((await loadBackup(folder, { zxid: zxidAt(2) })).state.digest).toBe(stateAt(2).digest);

    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(console, 'log').mockReturnValue();
    const warn = vi.spyOn(console, 'error').mockReturnValue();
    await inspectFollowFolder(folder, {});
    expect(warn.mock.calls).toEqual([[UPGRADE.message]]);

    await using followed = await FollowDirectory.open(folder);
    await followed.resume();
    expect(followed.log?.last).toEqual(zxidAt(3));
  },
);

it.each([
  ['frame', 99],
  ['record', FRAME.blocks],
])('asks for an upgrade at an intact %s of an unknown kind', { tags: 'slow' }, async (_, frameKind) => {
  await save(stateAt(1));
  const record = Buffer.from(joinRecords([blockAt(2)]));
  record.writeUInt32LE(99, 44);
  record.writeUInt32LE(crc32(record.subarray(8)), 4);
  const file = followPath(folder, 1, zxidAt(1), 'zklw');
  const { checksum } = await withFrames(file, (frames) => frames.begin('log').then(() => frames.position));
  await appendFile(file, Buffer.concat(new FrameWriter(checksum).frame(frameKind, record)));
  await expectUpgradeAdvice();
  await expect(inspectFollowFolder(folder, {})).rejects.toMatchObject({ ...UPGRADE, code: 'CONFIGURATION' });
  await using followed = await FollowDirectory.open(folder);
  await expect(followed.resume()).rejects.toMatchObject(UPGRADE);
});

it('asks for a file when it is given a directory as one backup', { tags: 'posix' }, async () => {
  await expect(withFrames(folder, (frames) => frames.begin('log'))).rejects.toThrow('name one backup file');
});
