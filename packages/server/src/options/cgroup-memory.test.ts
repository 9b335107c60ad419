import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { cgroupMemoryBytes } from './cgroup-memory.ts';

it.each<[string, string, Record<string, number | 'max'>, number]>([
  ['a parent', '0::/a/b', { 'a/memory.max': 500, 'a/b/memory.max': 'max', 'c/memory.max': 1 }, 500],
  ['the lowest ancestor', '0::/a/b', { 'memory.high': 300, 'a/memory.max': 500, 'a/b/memory.max': 400 }, 300],
  ['its own cgroup', '0::/a/b', { 'a/memory.max': 500, 'a/b/memory.max': 400 }, 400],
  ['a parent in v1', '5:cpu:/c\n4:memory:/a/b\n0::/', { 'memory/a/memory.limit_in_bytes': 500 }, 500],
  ['no cgroup, outside the namespace', '0::/../b', { 'memory.max': 500 }, Infinity],
  ['no cgroup, if none has one', '0::/a', { 'a/memory.max': 'max' }, Infinity],
])('takes the memory limit of %s', async (_, membership, limits, expected) => {
  const root = await mkdtemp(join(tmpdir(), 'zkl-cgroup-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const put = async (file: string, value: number | string): Promise<void> => {
    await mkdir(dirname(join(root, file)), { recursive: true });
    await writeFile(join(root, file), `${value}\n`);
  };
  await put('proc/self/cgroup', membership);
  for (const [file, value] of Object.entries(limits)) await put(`sys/fs/cgroup/${file}`, value);
  expect(cgroupMemoryBytes(root)).toBe(expected);
});
