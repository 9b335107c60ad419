import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { joinOperations, ZXID_ZERO, type Block, type Zxid } from '@zkl/consensus';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { encodeCommand } from '@zkl/wire';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { encodeBackup } from './backup-file.js';
import { followPath } from './follow-files.js';
import { loadBackup } from './load-backup.js';
import { LogAppender } from './log-file.js';
import { joinRecords } from './records.js';
import { verifyBackup } from './verify-backup.js';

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

async function save(state: ZnodeStateMachine, digest = state.digest): Promise<void> {
  const { appliedZxid: zxid, firstLimits, timeMs, znodeCount: znodes } = state;
  const { level, plan, limits } = state.rules;
  const server = {
    release: '0.2.0',
    clusterId: 'c',
    serverId: 1,
    members: [{ id: 1, address: 'a:1' }],
    maxSessionTimeoutMs: 1,
  };
  const data = { level, plan, limits, firstLimits, zxid, snapshotZxid: zxid, timeMs, savedAtMs: 1, digest, znodes };
  const head = { ...server, ...data, history: undefined, parentHistory: undefined };
  await writeFile(followPath(folder, 1, zxid, 'zklb'), encodeBackup({ head, snapshot: state.snapshot(), blocks: [] }));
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
