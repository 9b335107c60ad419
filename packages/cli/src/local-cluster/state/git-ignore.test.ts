import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { addGitIgnore, removeGitIgnore } from './git-ignore.ts';

async function directoryWith(name: string, files: readonly string[]): Promise<string> {
  const parent = await mkdtemp(join(tmpdir(), 'zkl-ignore-'));
  onTestFinished(() => rm(parent, { recursive: true }));
  await mkdir(join(parent, name));
  for (const file of files) await writeFile(join(parent, name, file), 'own');
  return join(parent, name);
}

test.each([
  ['data', [], true],
  ['data', ['cluster.json', 'peer.secret', 'server-1', 'server-1.log'], true],
  ['.zkl', ['cluster.json', 'notes.txt'], true],
  ['data', ['cluster.json', 'notes.txt'], false],
  ['data', ['policy.yaml'], false],
  ['.zkl', ['.gitignore'], false],
])('%s with %j is ignored: %s', async (name, files, isIgnored) => {
  const directory = await directoryWith(name, files);
  await addGitIgnore(directory);
  const text = await readFile(join(directory, '.gitignore'), 'utf8').catch(() => '');
  expect(/^\*$/m.test(text)).toBe(isIgnored);
});

test.each([
  [[], []],
  [['app.key'], ['.gitignore', 'app.key']],
  [['.gitignore'], ['.gitignore']],
])('removing the file from a directory with %j leaves %j', async (files, left) => {
  const directory = await directoryWith('.zkl', files);
  await addGitIgnore(directory);
  await removeGitIgnore(directory);
  expect((await readdir(directory)).sort()).toEqual(left);
});
