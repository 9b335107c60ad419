import { readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { FileTrace } from '@zkl/dev-tools/file-trace';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { corrupt, directoryOfTest, TestLog, uuidOf, writeBackup } from '../testing/test-backups.ts';
import { listFollowFiles } from './continuous-backup-file-names.ts';
import { FollowDirectory } from './continuous-backup-directory.ts';
import {
  followCluster,
  loadBackup,
  verifyBackup,
  type BackupHead,
  type FollowEvent,
  type FollowOptions,
  type FollowSource,
} from './index.ts';
import { joinRecords } from './records.ts';

const DAY_MS = 86_400_000;
const OUTAGE = new Error('no quorum');
/** Polls after the expected events, in which an unexpected event or full backup would begin. */
const QUIET_POLLS = 3;
const DIGESTS = [0, 1, 2, 3].map((length) => new TestLog(length).stateAt().digest);

/** A cluster that returns one block for each poll. */
class TestSource implements FollowSource {
  readonly log = new TestLog(1);
  head: Partial<BackupHead> = {};
  readonly isTransient = (error: unknown): boolean => error === OUTAGE;
  readonly save = vi.fn<FollowSource['save']>((file) => writeBackup(file, this.log.stateAt(), this.head));
  readonly readLog = vi.fn<FollowSource['readLog']>(({ after }) => {
    const known = Number(after & 0xffff_ffffn);
    const digest = known + 1 < this.log.length ? undefined : DIGESTS[this.log.length];
    return setImmediate({ records: joinRecords(this.log.blocks.slice(known, known + 1)), digest });
  });
}

let directory: string;
let source: TestSource;
beforeEach(async () => {
  directory = await directoryOfTest(onTestFinished);
  source = new TestSource();
});

/** Follows the cluster until it has reported exactly these events. */
async function follow(expected: FollowEvent['kind'][], options: Partial<FollowOptions> = {}): Promise<FollowEvent[]> {
  const abort = new AbortController();
  const events: FollowEvent[] = [];
  let polls = 0;
  const readLog: FollowSource['readLog'] = (from, signal) => {
    if (events.length >= expected.length && ++polls > QUIET_POLLS) abort.abort();
    signal.throwIfAborted();
    return source.readLog(from, signal);
  };
  const onEvent = (event: FollowEvent): void => {
    if (events.push(event) > expected.length) abort.abort();
  };
  const { save, isTransient } = source;
  await followCluster({ save, isTransient, readLog }, directory, {
    pollMs: 1,
    signal: abort.signal,
    onEvent,
    ...options,
  });
  expect(events.map(({ kind }) => kind)).toEqual(expected);
  return events;
}

/** The names in the directory, shortened to `CHAIN-COUNTER.ENDING`. */
async function files(): Promise<string> {
  const names = (await readdir(directory)).sort();
  return names.map((name) => name.replace(/^follow-0*(\d+)-\w{8}0*/, '$1-')).join(' ');
}

async function expectComplete(): Promise<void> {
  expect((await loadBackup(directory)).state.digest).toBe(DIGESTS[source.log.length]);
}

describe('a continuous backup', () => {
  it('starts in a new directory, hides it from git, and resumes there without another full backup', async () => {
    await writeFile(join(directory, 'package.json'), '{}');
    directory = join(directory, 'backups');
    await follow(['saved', 'following']);
    source.log.add().add();
    expect(await follow(['following'])).toMatchObject([{ zxid: 0x1_0000_0003n }]);
    expect(await files()).toBe('.gitignore 1-1.zklb 1-1.zklw');
    expect(source.save).toHaveBeenCalledOnce();
    await expectComplete();

    const { path } = (await listFollowFiles(directory)).logs[0]!;
    const before = await readFile(path);
    await follow(['following']);
    expect(await readFile(path)).toEqual(before);
  });

  it('deletes unfinished files, and does not hide an existing directory from git', async () => {
    for (const name of ['.git', 'follow-a.part']) await writeFile(join(directory, name), '');
    await follow(['saved', 'following']);
    expect(await files()).toBe('.git 1-1.zklb 1-1.zklw');
  });

  it('copies a torn write again, and starts a new chain after corruption', async () => {
    source.log.add();
    await source.log.saveFull(directory, 1, 1);
    const log = await source.log.saveLog(directory, 1, [1, 2]);
    await truncate(log, (await stat(log)).size - 1);
    await follow(['following']);
    await expectComplete();
    await corrupt(log, '/znode-2');
    await follow(['gap', 'saved', 'following']);
    expect(await files()).toBe('1-1.zklb 1-1.zklw 2-2.zklb 2-2.zklw');
  });

  it('starts a new chain for each gap in the log of the servers', async () => {
    await source.log.saveFull(directory, 1, 1);
    source.log.add();
    source.readLog.mockResolvedValueOnce(undefined).mockResolvedValueOnce(undefined);
    await follow(['gap', 'saved', 'gap', 'saved', 'following']);
    expect(await files()).toBe('1-1.zklb 1-1.zklw 2-2.zklb 2-2.zklw 3-2.zklb 3-2.zklw');
  });

  it.each([
    ['2-1.zklb', ['gap', 'saved', 'following'], '2-1.zklw 3-1.zklb 3-1.zklw'],
    ['2-1.zklw', ['following'], '2-1.zklb 2-1.zklw'],
  ] as const)('resumes if %s is missing', async (missing, events, expected) => {
    await source.log.saveFull(directory, 1, 1);
    await source.log.saveLog(directory, 1, [1, 1]);
    const [full, log] = [await source.log.saveFull(directory, 2, 1), await source.log.saveLog(directory, 2, [1, 1])];
    await rm(missing.endsWith('zklb') ? full : log);
    await follow([...events]);
    expect(await files()).toBe(`1-1.zklb 1-1.zklw ${expected}`);
  });

  it('reports an outage once and retries, but ends at any other error', async () => {
    source.save.mockRejectedValueOnce(OUTAGE).mockRejectedValueOnce(OUTAGE);
    await follow(['waiting', 'saved', 'following']);
    source.readLog.mockRejectedValueOnce(new Error('no grant'));
    await expect(follow([])).rejects.toThrow('no grant');
  });

  it.each(['following', 'waiting'])('pauses between polls while it is %s', async (kind) => {
    await source.log.saveFull(directory, 1, 1);
    if (kind === 'waiting') source.readLog.mockRejectedValueOnce(OUTAGE);
    const abort = new AbortController();
    const onEvent = (): void => void setImmediate().then(() => abort.abort());
    await followCluster(source, directory, { signal: abort.signal, pollMs: DAY_MS, onEvent });
    expect(source.readLog).toHaveBeenCalledOnce();
  });

  it('stores no block that does not continue its log', async () => {
    await source.log.saveFull(directory, 1, 1);
    source.readLog.mockResolvedValueOnce({ records: joinRecords(new TestLog(3).blocks.slice(2)), digest: undefined });
    await expect(follow([])).rejects.toThrow('does not continue');
    await expectComplete();
  });

  it.each([{ keep: 0 }, { everyMs: 1.5 }])('refuses %j', async (options) => {
    await expect(follow([], options)).rejects.toThrow(RangeError);
  });

  it('refuses options that are not an object', async () => {
    await expect(followCluster(source, directory, 7 as never)).rejects.toThrow('followCluster');
  });

  it('refuses a directory that is in use, or has only other files', async () => {
    const other = await FollowDirectory.open(directory);
    await expect(follow([])).rejects.toMatchObject({ code: 'BACKUP_UNUSABLE' });
    await other[Symbol.asyncDispose]();
    await writeFile(join(directory, 'notes.txt'), '');
    await expect(follow([])).rejects.toThrow('notes.txt');
  });
});

describe('the next full backup', () => {
  it('is saved after `everyBytes`, and `keep` deletes only what the kept ones do not need', async () => {
    await source.log.saveFull(directory, 1, 1);
    for (const [keep, expected] of [
      [undefined, '1-1.zklb 1-1.zklw 1-2.zklb 1-2.zklw'],
      [2, '1-2.zklb 1-2.zklw 1-3.zklb 1-3.zklw'],
    ] as const) {
      source.log.add();
      await follow(['following', 'saved'], { keep, everyBytes: keep === undefined ? 1 : 150 });
      expect(await files()).toBe(expected);
    }
    expect(source.save).toHaveBeenCalledTimes(2);
    expect(await verifyBackup(directory)).toMatchObject([{ head: { zxid: { counter: 2 } }, zxid: { counter: 3 } }]);
  });

  it('is saved after a day', async () => {
    await source.log.saveFull(directory, 1, 1, { savedAtMs: Date.now() - DAY_MS });
    await follow(['following', 'saved']);
    expect(source.save).toHaveBeenCalledOnce();
  });

  it('stays due after it has failed', async () => {
    await source.log.saveFull(directory, 1, 1);
    source.log.add();
    source.save.mockImplementationOnce(() => {
      source.log.add();
      return Promise.reject(OUTAGE);
    });
    await follow(['following', 'waiting', 'following', 'saved'], { everyBytes: 150 });
    expect(await files()).toBe('1-1.zklb 1-1.zklw 1-2.zklw 1-3.zklb');
  });

  it.each(['stop', 'gap'])('does not hold up the log, and is aborted and awaited at a %s', async (reason) => {
    await source.log.saveFull(directory, 1, 1, { savedAtMs: 1 });
    let savesAtEnd = 0;
    source.save.mockImplementationOnce(async (file, signal) => {
      source.log.add();
      if (reason === 'gap') source.readLog.mockResolvedValueOnce(undefined);
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await writeBackup(file, source.log.stateAt(1));
      savesAtEnd = source.save.mock.calls.length;
      throw signal.reason;
    });
    await follow(reason === 'gap' ? ['following', 'gap', 'saved', 'following'] : ['following']);
    expect(savesAtEnd).toBe(1);
    expect(await files()).not.toContain('.part');
    await expectComplete();
  });

  const [a, b, c] = [...'abc'].map(uuidOf);
  it.each<[string, Partial<BackupHead>, Partial<BackupHead>, number | undefined]>([
    ['the same cluster', { history: a }, { history: a }, 1],
    ['a cluster that has got its UUID', {}, { history: a }, 2],
    ['a restore', { history: a }, { history: b, parentHistory: a }, 2],
    ['a repeated restore', { history: b, parentHistory: a }, { history: c, parentHistory: a }, 2],
    ['another cluster', { history: a }, { history: b }, undefined],
    ['a restore of another cluster', { history: a }, { history: b, parentHistory: c }, undefined],
    ['another cluster without a UUID', {}, { clusterId: 'other' }, undefined],
  ])('replaces the old ones only if it is related: %s', async (_, before, now, chain) => {
    await source.log.saveFull(directory, 1, 1, { ...before, savedAtMs: 1 });
    source.log.add();
    source.head = now;
    const following = follow(['following', 'saved'], { keep: 1 });
    await (chain === undefined ? expect(following).rejects.toMatchObject({ code: 'BACKUP_UNUSABLE' }) : following);
    expect(await files()).toBe(chain === undefined ? '1-1.zklb 1-1.zklw 1-2.zklw' : `${chain}-2.zklb ${chain}-2.zklw`);
  });

  it('is durable before older files are deleted, as is each write before the next', { tags: 'posix' }, async () => {
    await source.log.saveFull(directory, 1, 1);
    await source.log.saveLog(directory, 1, [1, 1]);
    source.readLog.mockResolvedValueOnce(undefined);
    using trace = new FileTrace(directory);
    await follow(['gap', 'saved', 'following'], { keep: 1 });
    const creating = ['writeFile file', 'rename file', 'sync directory'];
    const opening = ['truncate file', 'sync file'];
    const deleting = ['rm file', 'sync directory'];
    const appending = ['appendFile file', 'datasync file'];
    expect(trace.calls.join()).toContain([opening, creating, creating, opening, deleting, deleting, appending].join());
    expect(trace.openHandles).toBe(0);
  });
});
