import { getEventListeners } from 'node:events';
import { lstat, mkdir, mkdtemp, readdir, readFile, rm, symlink, utimes, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Writable } from 'node:stream';
import { FileTrace } from '@zkl/dev-tools/file-trace';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { pathTarget, streamTarget, type SavedBackup, type Target } from './backup-target.ts';
import type { BackupMetadata } from './download.ts';

let folder: string;
beforeEach(async () => void (folder = await mkdtemp(join(tmpdir(), 'zkl-keep-'))));
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
  return rm(folder, { recursive: true });
});

const factsAt = (zxid: bigint, history?: string) =>
  Promise.resolve({ clusterId: 'zkl', zxid, history } as BackupMetadata);

function save(target: Target, pages = ['new']): Promise<SavedBackup> {
  return target(async (write) => {
    for (const page of pages) await write(Buffer.from(page));
    return factsAt(5n);
  });
}

const nameOf = (year: number, zxid: number): string =>
  `zkl-zkl-00000000-${year}0101T000000Z-000000000000000${zxid}.zklb`;
const namesIn = async (): Promise<string[]> => (await readdir(folder)).sort();

it('leaves the file of a save that runs beside it, until the next save', async () => {
  const target = await pathTarget(folder, 1);
  await target(async () => {
    await target(() => factsAt(2n));
    return factsAt(1n);
  });
  expect(await readdir(folder)).toHaveLength(2);
  await target(() => factsAt(3n));
  expect(await readdir(folder)).toEqual([expect.stringMatching(/3\.zklb$/)]);
});

it('keeps a backup that a virus scanner holds open for a moment on Windows', async () => {
  vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
  using trace = new FileTrace(folder);
  trace.failOnce('rename file', 'EBUSY');
  trace.failOnce('sync directory', 'EPERM');
  const target = await pathTarget(folder, undefined);
  await target(() => factsAt(1n));
  expect(await readdir(folder)).toEqual([expect.stringMatching(/1\.zklb$/)]);
});

it('the backups of a cluster that came back empty replace only each other', async () => {
  const target = await pathTarget(folder, 1);
  await target(() => factsAt(9n, '11111111'));
  for (const zxid of [1n, 2n]) await target(() => factsAt(zxid, '22222222'));
  expect((await readdir(folder)).sort()).toEqual([
    expect.stringMatching(/9\.zklb$/),
    expect.stringMatching(/2\.zklb$/),
  ]);
});

it.each([
  [undefined, 0],
  [6, 0],
  [4, 1],
  [3, 2],
  [1, 4],
])('with keep: %s, deletes the %i oldest states, whatever their clocks said', async (keep, count) => {
  const oldestFirst = [nameOf(2999, 1), nameOf(2001, 2), nameOf(2002, 2), nameOf(2000, 9)];
  for (const name of oldestFirst) await writeFile(join(folder, name), '');
  const { path, removed } = await save(await pathTarget(folder, keep));
  expect(removed.map((file) => basename(file))).toEqual(oldestFirst.slice(0, count));
  expect(await namesIn()).toEqual([...oldestFirst.slice(count), basename(path!)].sort());
});

it('keeps a backup that has replaced one of the same name, in a directory that it creates', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  const target = await pathTarget(`${folder}/new/backups/`, 1);
  await save(target, ['old']);
  expect(await readFile((await save(target)).path!, 'utf8')).toBe('new');
});

it('deletes no other files than backups and abandoned parts', async () => {
  const others = [`${nameOf(2000, 1)}.gpg`, 'other.000000000000.part'];
  for (const name of [...others, 'zkl.000000000000.part']) {
    await writeFile(join(folder, name), '');
    await utimes(join(folder, name), 1, 1);
  }
  await mkdir(join(folder, nameOf(2000, 2)));
  const { path } = await save(await pathTarget(folder, 1));
  expect(await namesIn()).toEqual([...others, nameOf(2000, 2), basename(path!)].sort());
});

it('syncs every 2 MiB, and deletes an old backup only once the new one is durable', { tags: 'posix' }, async () => {
  await writeFile(join(folder, nameOf(2000, 1)), '');
  using trace = new FileTrace(folder);
  await save(await pathTarget(folder, 1), ['a'.repeat(2 << 20), 'b']);
  const writing = ['appendFile file', 'datasync file', 'appendFile file', 'sync file'];
  expect([trace.calls, trace.openHandles]).toEqual([[...writing, 'rename file', 'sync directory', 'rm file'], 0]);
});

it.each([
  ['appendFile file', 'ENOSPC', 'linux'],
  ['rename file', 'EBUSY', 'linux'],
  ['rename file', 'EIO', 'win32'],
] as const)('leaves only the old backup if %s fails with %s on %s', async (call, code, platform) => {
  await writeFile(join(folder, nameOf(2000, 1)), '');
  vi.spyOn(process, 'platform', 'get').mockReturnValue(platform);
  using trace = new FileTrace(folder);
  trace.failOnce(call, code);
  await expect(save(await pathTarget(folder, 1))).rejects.toMatchObject({ code });
  expect([trace.calls.at(-1), trace.openHandles, await namesIn()]).toEqual(['rm file', 0, [nameOf(2000, 1)]]);
});

it('ignores a failed sync of the directory only if the file system has none', { tags: 'posix' }, async () => {
  const target = await pathTarget(join(folder, 'a.zklb'), undefined);
  using trace = new FileTrace(folder);
  for (const code of ['EINVAL', 'ENOTSUP']) {
    trace.failOnce('sync directory', code);
    await save(target);
  }
  trace.failOnce('sync directory', 'EIO');
  await expect(save(target)).rejects.toMatchObject({ code: 'EIO' });
});

it('replaces the file behind a symbolic link, and never a socket', { tags: 'posix' }, async () => {
  const [file, link, socket] = [join(folder, 'file'), join(folder, 'link'), join(folder, 'socket')];
  await writeFile(file, 'old');
  await symlink(file, link);
  await save(await pathTarget(link, undefined));
  expect([await readFile(file, 'utf8'), (await lstat(link)).isSymbolicLink()]).toEqual(['new', true]);
  await expect(pathTarget(file, 1)).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });

  const server = createServer();
  await new Promise<void>((resolve) => server.listen(socket, resolve));
  onTestFinished(() => void server.close());
  await expect(pathTarget(socket, undefined)).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
});

it('leaves no listener on a stream or on the signal', async () => {
  const [stream, { signal }] = [new Writable({ write: (_page, _, done) => done() }), new AbortController()];
  await save(streamTarget(stream, signal));
  expect([stream.listeners('error'), getEventListeners(signal, 'abort')]).toEqual([[], []]);
});

it('fails with the error of a stream, whether or not its write completes', async () => {
  const error = new Error('broken pipe');
  const failing = new Writable({ write: (_page, _, done) => done(error) });
  const destroyed: Writable = new Writable({ write: () => destroyed.destroy(error) });
  for (const stream of [failing, destroyed]) await expect(save(streamTarget(stream, undefined))).rejects.toBe(error);
});

it('is aborted during and before a write to a stalled stream', async () => {
  const abort = new AbortController();
  const target = streamTarget(new Writable({ write: () => abort.abort() }), abort.signal);
  await expect(save(target)).rejects.toMatchObject({ code: 'ABORTED' });
  await expect(save(target)).rejects.toMatchObject({ code: 'ABORTED' });
});
