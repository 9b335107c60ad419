import fs from 'node:fs';
import fsp from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { replace, systemError } from '../testing/stub-node-builtins.ts';
import type { Disk, DiskFile } from './disk.ts';
import { MemoryDisk } from './memory-disk.ts';
import { nodeDisk } from './node-disk.ts';

let root: string;
beforeEach(async () => {
  root = await fsp.mkdtemp(join(tmpdir(), 'zkl-disk-'));
});
afterEach(() => fsp.rm(root, { recursive: true }));

async function textOf(file: DiskFile): Promise<string> {
  const bytes = Buffer.alloc(100);
  return bytes.toString('utf8', 0, await file.read(bytes, 0));
}

describe.each<[string, () => Disk]>([
  ['nodeDisk', nodeDisk],
  ['MemoryDisk', () => new MemoryDisk().attach()],
])('%s', (_, createDisk) => {
  it('writes, truncates and lists files', async () => {
    const disk = createDisk();
    await disk.makeFolder(`${root}/a/b`);
    const file = await disk.open(`${root}/a/file`, 'create');
    await file.write(Buffer.from('abcdef'), 0);
    await file.truncate(4);
    await file.close();
    for (const [mode, text] of [
      ['read', 'abcd'],
      ['durable', 'abcd'],
      ['create', ''],
    ] as const) {
      const again = await disk.open(`${root}/a/file`, mode);
      expect([await textOf(again), await again.size()]).toEqual([text, text.length]);
      if (mode === 'read') await expect(again.write(Buffer.from('x'), 0)).rejects.toHaveProperty('code');
      await again.close();
    }
    expect(await disk.list(root)).toEqual(['a']);
    expect((await disk.list(`${root}/a`)).toSorted()).toEqual(['b', 'file']);
  });

  it('reports a missing path', async () => {
    const disk = createDisk();
    await disk.makeFolder(root);
    const path = `${root}/missing`;
    for (const call of [
      () => disk.open(path, 'read'),
      () => disk.open(path, 'durable'),
      () => disk.open(`${path}/file`, 'create'),
      () => disk.list(path),
      () => disk.remove(path),
      () => disk.rename(path, `${root}/other`),
    ]) {
      await expect(call()).rejects.toMatchObject({ code: 'ENOENT' });
    }
  });
});

describe('a real file', () => {
  type Callback = (error: Error | null, count?: number) => void;

  /** Creates a file, and replaces one function of `fs` for its descriptor only. */
  async function fileWith(name: keyof typeof fs, fake: (fd: number, ...values: never[]) => void): Promise<DiskFile> {
    const path = join(root, 'file');
    const fd = fs.openSync(path, 'w+');
    onTestFinished(() => fs.closeSync(fd));
    const replaceFor = (first: unknown, key: keyof typeof fs, other: (...values: never[]) => void): void => {
      const original = fs[key] as typeof other;
      replace(fs, key, (...values: never[]) => (values[0] === first ? other : original)(...values));
    };
    replaceFor(path, 'open', (_path, _flags, _mode, done: Callback) => done(null, fd));
    replaceFor(fd, name, fake);
    return nodeDisk().open(path, 'create');
  }

  it.each<[keyof typeof fs, (file: DiskFile) => Promise<unknown>]>([
    ['fstat', (file) => file.size()],
    ['read', textOf],
    ['write', (file) => file.write(Buffer.from('a'), 0)],
    ['fsync', (file) => file.sync()],
    ['ftruncate', (file) => file.truncate(0)],
    ['close', (file) => file.close()],
  ])('reports an error of %s', async (name, call) => {
    const error = systemError('EIO');
    const file = await fileWith(name, (_, ...values: Callback[]) => values.at(-1)!(error));
    await expect(call(file)).rejects.toBe(error);
  });

  it('continues a short write, and fails one that makes no progress', async () => {
    const counts = [1, 2, 0, 1];
    const file = await fileWith('write', (fd, source: Uint8Array, at: number, _, position: number, done: Callback) =>
      done(null, fs.writeSync(fd, source, at, counts.shift(), position)),
    );
    await file.write(Buffer.from('abc'), 0);
    await expect(file.write(Buffer.from('d'), 3)).rejects.toMatchObject({ code: 'EIO' });
    expect(await textOf(file)).toBe('abc');
  });

  it('is opened with O_DSYNC for durable writes', { tags: 'linux' }, async () => {
    const path = join(root, 'file');
    await fsp.writeFile(path, '');
    const open = vi.fn(fs.open);
    replace(fs, 'open', open);
    await (await nodeDisk().open(path, 'durable')).close();
    const [, flags] = (open.mock.calls as unknown[][]).find(([opened]) => opened === path)!;
    expect(Number(flags) & fs.constants.O_DSYNC).toBe(fs.constants.O_DSYNC);
  });
});

it('reports a failed sync of a directory, and closes it', { tags: 'posix' }, async () => {
  const { open } = fsp;
  let isClosed = false;
  const handle = {
    sync: () => Promise.reject(systemError('EIO')),
    close: async () => void (isClosed = await nextTurn(true)),
  };
  replace(fsp, 'open', (...values: Parameters<typeof open>) => (values[0] === root ? handle : open(...values)));
  await expect(nodeDisk().syncFolder(root)).rejects.toMatchObject({ code: 'EIO' });
  expect(isClosed).toBe(true);
});

it('reports a directory that it cannot create', async () => {
  await fsp.writeFile(join(root, 'file'), '');
  await expect(nodeDisk().makeFolder(join(root, 'file'))).rejects.toMatchObject({ code: 'EEXIST' });
});
