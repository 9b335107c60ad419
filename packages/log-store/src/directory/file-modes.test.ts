import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openDataFolder } from '../data-directory.ts';

const modeOf = async (path: string): Promise<number> => (await stat(path)).mode & 0o777;

it('only the owner can open a new data directory and its files', { tags: 'modes' }, async () => {
  const root = await mkdtemp(join(tmpdir(), 'zkl-modes-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const directory = join(root, 'data');
  const store = await openDataFolder(directory, { clusterId: 'orders', serverId: 1, segmentBytes: 8192 });
  await store.open();
  await store.close();
  const names = await readdir(directory);
  expect(names).toEqual(expect.arrayContaining(['meta', 'hard-state', expect.stringMatching(/^log-/)]));
  for (const name of names) expect(await modeOf(join(directory, name)), name).toBe(0o600);
  expect(await modeOf(directory)).toBe(0o700);
});
