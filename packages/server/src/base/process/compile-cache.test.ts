import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { prepareCacheDirectory } from './compile-cache.ts';

describe.skipIf(process.platform === 'win32')('the directory of the compile cache', () => {
  let home: string;
  beforeEach(() => void (home = realpathSync(mkdtempSync(join(tmpdir(), 'zkl-cache-')))));
  afterEach(() => rmSync(home, { recursive: true }));
  const prepare = (): string | undefined => prepareCacheDirectory({ XDG_CACHE_HOME: home }, 2);

  it('is created for this user alone', () => {
    expect(prepare()).toBe(join(home, 'zkl/compile-cache'));
    expect(statSync(prepare()!).mode & 0o777).toBe(0o700);
  });

  it.each([
    ['.', '777'],
    ['zkl', '770'],
    ['zkl/compile-cache', '1777'],
  ])('is not used if %s has mode %s', (path, mode) => {
    prepare();
    chmodSync(join(home, path), mode);
    expect(prepare()).toBeUndefined();
  });

  it('is not created through a link to a shared directory', () => {
    const shared = join(home, 'shared');
    mkdirSync(shared);
    chmodSync(shared, 0o777);
    symlinkSync(shared, join(home, 'zkl'));
    expect(prepare()).toBeUndefined();
    expect(readdirSync(shared)).toEqual([]);
  });

  it.runIf(process.geteuid?.() === 0)("is not created in another user's directory", () => {
    chownSync(home, 1000, 1000);
    expect(prepare()).toBeUndefined();
    expect(readdirSync(home)).toEqual([]);
  });

  it('causes no error if it cannot be created', () => {
    writeFileSync(join(home, 'zkl'), '');
    expect(prepare()).toBeUndefined();
  });

  it('is emptied when all versions of Node.js together have too many files', () => {
    const kept = ['v22', 'v24', 'v26'].map((version) => {
      const directory = join(prepare()!, version);
      mkdirSync(directory);
      writeFileSync(join(directory, 'entry'), '');
      return readdirSync(prepare()!).length;
    });
    expect(kept).toEqual([1, 2, 0]);
  });
});
