import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openDataFolder, readServerId } from '../data-directory.ts';
import { RestoreTarget } from '../restore-target.ts';
import { failOnce } from '../testing/stub-node-builtins.ts';
import { HARD_STATE_ZERO } from './hard-state-file.ts';

const self = { clusterId: 'orders', serverId: 1, segmentBytes: 8192 };
let root: string;
let directory: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'zkl-git-ignore-'));
  directory = join(root, 'var', 'data');
});
afterEach(() => rm(root, { recursive: true }));

const git = (...words: string[]) =>
  execFileSync('git', ['-c', 'core.excludesFile=', ...words], { cwd: root, encoding: 'utf8', stdio: 'pipe' });
const untracked = () => git('ls-files', '--others', '--exclude-standard');

async function startAndStop(): Promise<void> {
  const store = await openDataFolder(directory, self);
  await store.open();
  await store.close();
}

it('hides a new data directory from git', async () => {
  git('init');
  await startAndStop();
  expect(untracked()).toBe('');
});

it('hides it in an npm project that becomes a repository later', async () => {
  await writeFile(join(root, 'package.json'), '{}');
  await startAndStop();
  git('init');
  expect(untracked()).toBe('package.json\n');
});

it('hides a directory whose first start ended before it had an identity', async () => {
  git('init');
  await readServerId(directory);
  expect(await readdir(directory)).toEqual(['.gitignore']);
  await startAndStop();
  expect(untracked()).toBe('');
});

it('hides a directory that a restore creates', async () => {
  git('init');
  const target = await RestoreTarget.open(directory, self);
  const data = { zxid: { epoch: 1, counter: 1 }, chunks: [new Uint8Array(8)], notes: {}, format: 1 };
  await target.prepare({ ...data, hardState: HARD_STATE_ZERO, segmentBytes: 8192 });
  await target.commit();
  await target.close();
  expect(untracked()).toBe('');
});

it('writes nothing outside of a project', async () => {
  await startAndStop();
  expect((await readdir(directory)).filter((name) => name.startsWith('.'))).toEqual([]);
});

it('writes nothing into a directory that the user made', async () => {
  git('init');
  await mkdir(directory, { recursive: true });
  await startAndStop();
  expect(untracked()).toContain('var/data/meta');
});

it("accepts and keeps the user's .gitignore", async () => {
  git('init');
  await readServerId(directory);
  await writeFile(join(directory, '.gitignore'), 'mine');
  await startAndStop();
  expect(await readFile(join(directory, '.gitignore'), 'utf8')).toBe('mine');
});

it('starts again after rm -rf DIR/*', async () => {
  git('init');
  await startAndStop();
  for (const name of await readdir(directory)) if (!name.startsWith('.')) await rm(join(directory, name));
  await startAndStop();
  expect(untracked()).toBe('');
});

it('starts without the file if it cannot be written', async () => {
  await writeFile(join(root, 'package.json'), '{}');
  failOnce('writeFile', join(directory, '.gitignore'), 'EIO');
  await (await openDataFolder(directory, self)).close();
  expect(await readdir(directory)).not.toContain('.gitignore');
});
