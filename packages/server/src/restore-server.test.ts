// Tests what a restore refuses, reports and writes. tests/restore runs the restored clusters.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { FileTrace } from '@zkl/dev-tools/file-trace';
import { lockFolder, readStoppedFolder } from '@zkl/log-store';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { LEVEL_OF_MEMBERS, type Command } from '@zkl/wire';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { resolveOptions } from './options/resolve-options.ts';
import { restore as restoreResolved, restoreServer, type RestoreServerOptions } from './restore-server.ts';
import { directoryOfTest, TestLog, uuidOf, writeBackup } from './testing/test-backups.ts';
import { startOldServer, stopOldServers, STOPPED, WITH_DATA } from './testing/test-old-server.ts';

const OLD_UUID = uuidOf('a');
const STATE = new TestLog(2).stateAt();
const PEER_SECRET = 'a secret that lets servers join';
const WEDNESDAY_MS = Date.parse('2026-03-18T23:00:00Z');
const THURSDAY_MS = Date.parse('2026-03-19T01:00:00Z');

let from: string;
let dataFolder: string;
let steps: string[];
beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: WEDNESDAY_MS });
  onTestFinished(() => void vi.useRealTimers());
  const directory = await directoryOfTest(onTestFinished);
  [from, dataFolder, steps] = [join(directory, 'a.zklb'), join(directory, 'data'), []];
  await writeBackup(from, STATE, { history: OLD_UUID });
});
afterEach(stopOldServers);

/** A restore that would wait for the old sessions fails with `would wait` instead. */
function restore(more: Partial<RestoreServerOptions> = {}) {
  const abort = new AbortController();
  const onProgress = (step: string): void => {
    steps.push(step);
    if (step.startsWith('Waiting')) abort.abort(new Error('would wait'));
  };
  // A single server with port 0 has no address to probe.
  const server = { dataFolder, port: more.members ? undefined : 0, limits: { logSegmentBytes: 1 << 20 } };
  return restoreServer({ ...server, from, wait: false, signal: abort.signal, onProgress, ...more });
}

async function twoMembers() {
  const [own, other] = [await startOldServer(STOPPED), await startOldServer(STOPPED)];
  return { other, members: { 1: own.address, 2: other.address } };
}

it(
  'writes the state with a new UUID and epoch, without its sessions and the time of a wrong clock',
  { tags: 'slow' },
  async () => {
    const opening: Command = { kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) };
    const history = { id: Buffer.from(OLD_UUID, 'hex') };
    const log = new TestLog(1).add([{ kind: 'raiseLevel', level: 1, limits: STATE.firstLimits, history }]);
    await writeBackup(from, log.add(Array<Command>(300).fill(opening), { timeMs: Date.UTC(2999, 0) }).stateAt());
    const report = await restore();
    expect(report).toMatchObject({ znodes: 2, sessionsEnded: 300, level: 1, parentHistory: OLD_UUID });
    expect(report.warnings).toEqual([expect.stringContaining('--after-epoch')]);
    expect(steps).toEqual([expect.stringContaining(from)]);

    const { snapshots, hardState, memberLists } = await readStoppedFolder(dataFolder);
    expect([hardState, memberLists]).toMatchObject([{ acceptedEpoch: report.epoch, currentEpoch: 0 }, []]);
    const [state, snapshot] = [new ZnodeStateMachine(), await snapshots[0]!.open()];
    await state.restore(snapshot.chunks).finally(() => snapshot.close());
    const uuids = [state.rules.historyId!, state.rules.parentId!].map((id) => Buffer.from(id).toString('hex'));
    expect(uuids).toEqual([report.history, OLD_UUID]);
    expect(state.timeMs).toBeLessThanOrEqual(Date.now());
  },
);

it('starts above `afterEpoch`, and above the epoch of the data that it replaces', async () => {
  const first = await restore({ afterEpoch: 500_000 });
  const second = await restore({ until: '0x100000002' });
  expect(first.epoch).toBeGreaterThan(500_000);
  expect(second.epoch).toBeGreaterThan(first.epoch);
  expect([first.warnings, second.warnings]).toEqual([[], []]);
  expect(steps.at(-1)).toContain('--until');
});

it('raises the epoch on a new machine after several restores on another, also seconds apart', async () => {
  const epochs = [(await restore()).epoch, (await restore()).epoch];
  vi.setSystemTime(WEDNESDAY_MS + 600_000);
  epochs.push((await restore()).epoch);
  vi.setSystemTime(WEDNESDAY_MS + 1_200_000);
  epochs.push((await restore({ dataFolder: `${dataFolder}-new` })).epoch);
  expect(epochs.map((epoch) => epoch - epochs[0]!)).toEqual([0, 10, 60, 120]);
});

describe('over an earlier restore, whose successor on another machine it cannot see', () => {
  const warning = expect.stringMatching(/held an earlier restore.*--after-epoch/) as unknown;
  beforeEach(async () => {
    await restore();
    vi.setSystemTime(WEDNESDAY_MS + 600_000);
  });

  it('warns a script, unless it has named an epoch that covers the earlier restore', async () => {
    expect((await restore()).warnings).toContainEqual(warning);
    const { epoch, warnings } = await restore({ afterEpoch: 0 });
    expect(warnings).toContainEqual(warning);
    expect((await restore({ afterEpoch: epoch })).warnings).not.toContainEqual(warning);
  });

  it.each([
    [false, 'fencing tokens could repeat'],
    [true, 'Waiting'],
    [undefined, 'Waiting'],
  ])('asks the operator, and after the confirmation %s reaches "%s"', async (answer, outcome) => {
    const confirmNoRestore = vi.fn<() => Promise<boolean | undefined>>().mockResolvedValue(answer);
    const onProgress = (step: string): void => {
      if (step.startsWith('Waiting')) throw new Error(step);
    };
    const options = resolveOptions({ dataFolder, port: 0, limits: { logSegmentBytes: 1 << 20 } });
    await expect(restoreResolved(options, { from, onProgress, confirmNoRestore })).rejects.toThrow(outcome);
    expect(confirmNoRestore).toHaveBeenCalledWith(expect.stringContaining('holds an earlier restore'));
  });
});

it.each(['a copy', 'an old source', 'afterEpoch'])('skips a range past an earlier restore with %s', async (reason) => {
  const { epoch } = await restore();
  if (reason === 'an old source') vi.setSystemTime(WEDNESDAY_MS + 7 * 86_400_000 + 600_000);
  const next = await restore({ copy: reason === 'a copy', afterEpoch: reason === 'afterEpoch' ? epoch : 0 });
  expect(next.epoch).toBeGreaterThan(epoch + 65_536);
});

describe('if the clock cannot put it after a restore that it does not see', () => {
  it('is refused before it writes, and names the time of the source and the highest known epoch', async () => {
    const { epoch } = await restore();
    const before = await readdir(dataFolder);
    vi.setSystemTime(THURSDAY_MS);
    const advice = `2026-03-18T23:00:00.000Z.*not, add --after-epoch ${epoch}\n.*add 131072 to ${epoch} .*no data was changed`;
    const message: unknown = expect.stringMatching(new RegExp(advice, 's'));
    await expect(restore({ wait: true })).rejects.toMatchObject({ code: 'CONFIGURATION', message });
    expect(await readdir(dataFolder)).toEqual(before);
  });

  it.each([{ afterEpoch: 0 }, { afterToken: '0x100000001' }])('continues with %o', async (more) => {
    vi.setSystemTime(THURSDAY_MS);
    await expect(restore({ wait: true, ...more })).rejects.toThrow('would wait');
  });

  it('asks the operator, and begins the wait only after the answer', async () => {
    vi.useRealTimers().useFakeTimers({ toFake: ['Date', 'performance'], now: THURSDAY_MS });
    const onProgress = (step: string): void => {
      if (step.startsWith('Waiting')) throw new Error(step);
    };
    const answer = (isConfirmed: boolean) =>
      restoreResolved(resolveOptions({ dataFolder, port: 0, limits: { logSegmentBytes: 1 << 20 } }), {
        from,
        onProgress,
        confirmNoRestore: (question) => {
          vi.advanceTimersByTime(100_000);
          return Promise.resolve(isConfirmed && question.includes(new Date(WEDNESDAY_MS).toISOString()));
        },
      });
    await expect(answer(false)).rejects.toThrow('fencing tokens could repeat');
    await expect(answer(true)).rejects.toThrow('Waiting 120 s');
  });

  it('is refused before it writes if an old server has started while the question was open', async () => {
    vi.setSystemTime(THURSDAY_MS);
    const { other, members } = await twoMembers();
    const confirmNoRestore = (): Promise<boolean> => {
      other.response = WITH_DATA;
      return Promise.resolve(true);
    };
    const onProgress = (step: string): void => {
      if (step.startsWith('Waiting')) throw new Error(step);
    };
    const options = resolveOptions({ dataFolder, members, limits: { logSegmentBytes: 1 << 20 } });
    await expect(restoreResolved(options, { from, onProgress, confirmNoRestore })).rejects.toThrow(other.address);
  });

  it('makes a copy without a warning, and only warns if it does not wait', async () => {
    vi.setSystemTime(THURSDAY_MS);
    expect((await restore({ wait: true, copy: true })).warnings).toEqual([]);
    expect((await restore()).warnings).toEqual([expect.stringContaining('--after-epoch')]);
  });
});

it('counts the age of a data directory from its last write', async () => {
  await restore();
  await expect(restore({ from: dataFolder, wait: true })).rejects.toThrow('would wait');
  vi.setSystemTime(THURSDAY_MS);
  await expect(restore({ from: dataFolder, wait: true })).rejects.toThrow('fencing tokens could repeat');
});

it.each<Partial<RestoreServerOptions>>([
  { afterToken: (500_000n << 32n) + 7n },
  { afterToken: '2147483648000007' },
  { afterToken: ' 2147483648000007n\n' },
  { afterToken: '0x7A12000000007', afterEpoch: 1 },
  { afterToken: '0x100000001', afterEpoch: 500_000 },
])('starts in the range above epoch 500,000 with %o', async (more) => {
  const { epoch, warnings } = await restore(more);
  expect([Math.floor(epoch / 65_536), warnings]).toEqual([9, []]);
});

it(
  'makes this server the only voter of several members, also when it is repeated in place',
  { tags: 'slow' },
  async () => {
    const { members } = await twoMembers();
    await restore({ members });
    const { epoch, ...report } = await restore({ members, from: dataFolder, afterEpoch: 0 });
    const warnings = [expect.stringContaining(members[2])];
    expect(report).toMatchObject({ level: LEVEL_OF_MEMBERS, parentHistory: OLD_UUID, warnings });
    expect(await readStoppedFolder(dataFolder)).toMatchObject({
      hardState: { currentEpoch: epoch },
      memberLists: [{ zxid: { epoch, counter: 0 }, list: { voters: [[1]], members: [{ id: 1 }, { id: 2 }] } }],
    });
    const refusal = { code: 'DATA_FOLDER_FOREIGN', message: expect.stringContaining('--server-id 1 ') as unknown };
    await expect(restore({ members, serverId: 2 })).rejects.toMatchObject(refusal);
  },
);

it('needs `members` for a server that joined, and then gives it a finished member list', async () => {
  const { members } = await twoMembers();
  const joined = { join: [members[2]], advertise: members[1], peerSecret: PEER_SECRET, port: undefined };
  await expect(restore(joined)).rejects.toThrow(`--members 1=${members[1]}`);
  await expect(restore({ ...joined, serverId: 5 })).rejects.toThrow('--members 5=');
  await restore({ ...joined, members: { 1: members[1] } });
  expect((await readStoppedFolder(dataFolder)).memberLists).toMatchObject([{ zxid: { counter: 1 } }]);
});

it('is refused before it writes while a member in the options or in the backup runs', async () => {
  const { other, members } = await twoMembers();
  other.response = WITH_DATA;
  await expect(restore({ members, wait: true })).rejects.toThrow(other.address);
  await writeBackup(from, STATE, { members: [{ id: 2, address: other.address }] });
  await expect(restore({ wait: true })).rejects.toThrow(other.address);
  expect([steps, await readdir(dataFolder)]).toEqual([[], []]);
});

it('counts its wait from the first probe of a member that only the backup names', async () => {
  vi.useRealTimers().useFakeTimers({ toFake: ['Date', 'performance'], now: WEDNESDAY_MS });
  const { address } = await startOldServer((socket) => {
    vi.advanceTimersByTime(100_000);
    socket.end();
  });
  await writeBackup(from, STATE, { members: [{ id: 2, address }], maxSessionTimeoutMs: 3_600_000 });
  await expect(restore({ wait: true })).rejects.toThrow('would wait');
  expect(steps.at(-1)).toContain('3600 s');
});

it('makes a copy beside a running cluster, and waits only if the directory had clients', async () => {
  const running = await startOldServer(WITH_DATA);
  await writeBackup(from, STATE, { history: OLD_UUID, members: [{ id: 2, address: running.address }] });
  const copy = { members: (await twoMembers()).members, clusterId: 'staging', copy: true, wait: true };
  const { parentHistory, warnings } = await restore(copy);
  expect([parentHistory, warnings.join()]).toEqual([undefined, expect.not.stringMatching(/stopped|--after-epoch/)]);
  const before = await readdir(dataFolder);
  await expect(restore(copy)).rejects.toThrow(/^would wait$/);
  expect(await readdir(dataFolder)).toEqual(before);
});

it.each<[object, string]>([
  [{ from: '' }, 'to restore from'],
  [{ from: 7 }, 'to restore from'],
  [{ wait: 'no' }, 'true or false'],
  [{ copy: 'no' }, 'true or false'],
  [{ afterEpoch: -1 }, '--after-epoch'],
  [{ afterEpoch: 0.5 }, '--after-epoch'],
  [{ afterEpoch: 2_000_000_001 }, '--after-epoch'],
  ...['', '-1', '2.8e14', '1000400000abc', '0007a12000000007', '0x', 2 ** 48, null].map(
    (afterToken): [object, string] => [{ afterToken }, 'with all its digits'],
  ),
  [{ afterToken: '65540' }, 'for an epoch, use --after-epoch'],
  [{ afterToken: '0x7735940100000000' }, 'too large'],
  [{ afterToken: '9'.repeat(30) }, 'too large'],
  [{ afterEpoch: 2_000_000_000, clusterId: 'other' }, '--copy'],
  [{ until: '0x100000001' }, 'an earlier one'],
  [{ limits: { valueBytesMax: 1_024, historyBytesMax: 1 << 20 } }, 'limits.'],
])('refuses %j', async (more, advice) => {
  const message: unknown = expect.stringMatching(`${advice}.*\n.*no data was changed`);
  await expect(restore(more)).rejects.toMatchObject({ code: 'CONFIGURATION', message });
});

it('refuses options that are not an object', async () => {
  await expect(restoreServer(from as never)).rejects.toThrow('restoreServer(options)');
});

it('refuses a directory that is in use, without the advice to take another id', async () => {
  dataFolder = await directoryOfTest(onTestFinished);
  const lock = await lockFolder(dataFolder);
  const refusal = { code: 'DATA_FOLDER_IN_USE', message: expect.not.stringContaining('--server-id') as unknown };
  await expect(restore().finally(() => lock.release())).rejects.toMatchObject(refusal);
});

it('says to run it again if the disk fails while it replaces the data', { tags: 'posix' }, async () => {
  const { other, members } = await twoMembers();
  using trace = new FileTrace(dataFolder);
  // The last probe comes after the new data has been written.
  other.response = (socket) => {
    if (steps.length > 0) trace.failOnce('sync directory', 'EIO');
    socket.end();
  };
  const failure = { code: 'DISK', message: expect.stringContaining('run it again') as unknown };
  await expect(restore({ members })).rejects.toMatchObject(failure);
});
