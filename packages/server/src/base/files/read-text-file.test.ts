import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { readTextFile, readTextFileSync, readTextOnce } from './read-text-file.ts';

const directory = mkdtempSync(join(tmpdir(), 'zkl-text-'));
afterAll(() => rmSync(directory, { recursive: true }));

it.each([
  ['at a start', async (file: string) => readTextFileSync('the policy', file)],
  ['at a reload', (file: string) => readTextFile('the policy', file)],
  ['once', async (file: string) => readTextOnce(file)],
])('reads 1 MiB %s, and no more', async (name, read) => {
  const file = join(directory, name);
  writeFileSync(file, 'x'.repeat(2 ** 20));
  expect(await read(file)).toHaveLength(2 ** 20);
  truncateSync(file, 2 ** 20 + 1);
  await expect(read(file)).rejects.toThrow('larger than 1048576 bytes');
});

it('stops reading a device that never ends', { tags: 'posix' }, () => {
  expect(() => readTextOnce('/dev/zero')).toThrow('larger than 1048576 bytes');
  expect(() => readTextFileSync('the policy', '/dev/zero')).toThrow('not a regular file');
});

it('reads a pipe to its end, unless the file has to be reloaded', { tags: 'posix' }, () => {
  const [source, pipe] = [join(directory, 'source'), join(directory, 'pipe')];
  const text = 'more than a pipe holds\n'.repeat(10_000);
  writeFileSync(source, text);
  execFileSync('mkfifo', [pipe]);
  expect(() => readTextFileSync('the policy', pipe)).toThrow('not a regular file');
  spawn('sh', ['-c', 'cat "$0" > "$1"', source, pipe]);
  expect(readTextOnce(pipe)).toBe(text);
});
