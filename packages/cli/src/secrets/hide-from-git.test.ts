import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Output } from '../output/output.ts';
import { hideFromGit } from './hide-from-git.ts';

let root: string;
const git = (...words: string[]) =>
  execFileSync('git', ['-c', 'core.excludesFile=', ...words], { cwd: root, encoding: 'utf8', stdio: 'pipe' });
const untracked = () => git('ls-files', '-z', '--others', '--exclude-standard').split('\0').slice(0, -1);

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'zkl-git-'));
  await mkdir(join(root, 'a', 'b'), { recursive: true });
});
afterEach(() => rm(root, { recursive: true }));

/** Writes a secret, hides it, and returns the notes. */
async function hide(name: string): Promise<string[]> {
  const notes: string[] = [];
  await writeFile(join(root, name), 'secret');
  await hideFromGit({ note: (text: string) => void notes.push(text) } as Output, join(root, name));
  return notes;
}

it.for([
  ['ca.key', 'a/ca.key'],
  ['a/b/ca.key', 'ca.key'],
  ['a/[xy] *?\\ ', 'a/x 12 '],
  ['x\ny', 'y'],
])('makes git ignore %j once, but not %j', { tags: 'posix' }, async ([secret, other]) => {
  git('init', '--template=');
  await writeFile(join(root, other!), '');
  expect(await hide(secret!)).toEqual([expect.stringContaining('was added to .git/info/exclude')]);
  expect([untracked(), await hide(secret!)]).toEqual([[other], []]);
});

it('follows a link to a directory, and keeps the patterns that the list has', { tags: 'symlinks' }, async () => {
  git('init');
  await writeFile(join(root, '.git/info/exclude'), 'link');
  await symlink('a/b', join(root, 'link'));
  await hide('link/ca.key');
  expect(untracked()).toEqual([]);
});

it('says so if git would still commit the secret', async () => {
  git('init', '--template=');
  await writeFile(join(root, '.git/info'), '');
  expect(await hide('ca.key')).toEqual([expect.stringContaining('git would commit it')]);
});

it('does nothing outside a repository', async () => {
  expect([await hide('ca.key'), await readdir(root)]).toEqual([[], ['a', 'ca.key']]);
});
