import { mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { silentLogger } from '../logging/logger.ts';
import { WatchedFiles } from './watched-files.ts';

function watchNumber(everyMs?: number) {
  const folder = mkdtempSync(join(tmpdir(), 'zkl-files-'));
  const file = join(folder, 'number');
  writeFileSync(file, '1');
  const [error, onChange] = [vi.fn(), vi.fn()];
  const files = new WatchedFiles({ ...silentLogger, error }, everyMs);
  onTestFinished(() => {
    files.stop();
    rmSync(folder, { recursive: true });
  });
  const watched = files.watch({ what: 'number', files: { file }, parse: (texts) => BigInt(texts.file), onChange });
  return { folder, file, files, watched, error, onChange };
}

it('notices by itself that a link has taken the place of a file', { tags: 'symlinks' }, async () => {
  const { file, watched } = watchNumber(5);
  writeFileSync(`${file}.next`, '2');
  symlinkSync(`${file}.next`, `${file}.link`);
  renameSync(`${file}.link`, file);
  await expect.poll(() => watched.value, { timeout: 30_000 }).toBe(2n);
});

it('keeps the value while a file is broken or gone, and says each reason once', async () => {
  const { file, files, watched, error, onChange } = watchNumber();
  for (const harm of [() => writeFileSync(file, 'one'), () => rmSync(file)]) {
    harm();
    await files.reload();
    await files.reload();
    expect([watched.value, files.states]).toEqual([1n, [{ what: 'number', failed: true }]]);
  }
  expect(error).toHaveBeenCalledTimes(2);
  writeFileSync(file, '1');
  await files.reload();
  expect(files.states).toEqual([{ what: 'number', failed: false }]);
  expect(onChange).not.toHaveBeenCalled();
});

it('refuses a folder', () => {
  const { folder, files } = watchNumber();
  expect(() => files.watch({ what: 'other', files: { folder }, parse: () => 0 })).toThrow('it is a directory');
});
