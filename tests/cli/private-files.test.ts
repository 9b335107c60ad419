import { execFileSync } from 'node:child_process';
import { chmodSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { type Site, startSite } from './transfer/transfer-site.js';

const cleanup = new Cleanup();
let site: Site;
beforeAll(async () => void (site = await startSite(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

const modeOf = (path: string): number => statSync(path).mode & 0o777;

async function newRepository(): Promise<{ readonly root: string; readonly untracked: () => string }> {
  const root = await site.files({});
  const git = (...words: string[]) =>
    execFileSync('git', ['-c', 'core.excludesFile=', ...words], { cwd: root, encoding: 'utf8', stdio: 'pipe' });
  git('init');
  return { root, untracked: () => git('ls-files', '--others', '--exclude-standard') };
}

test.for([
  ['cert cluster db1.example --out', ['authority', 'out']],
  ['cert ca --out', ['out']],
  ['backup save', ['out']],
] as const)('`%s` creates private directories that git ignores', { tags: 'modes' }, async ([command, made]) => {
  const { root, untracked } = await newRepository();
  const { code, stderr } = await site.run([...command.split(' '), `${root}/out/`]);
  expect([code, untracked()]).toEqual([0, '']);
  expect(stderr).not.toContain('git');
  for (const name of made) expect(modeOf(join(root, name))).toBe(0o700);
});

test("the user's own directory gets no .gitignore, and a note for a secret that git would commit", async () => {
  const { root, untracked } = await newRepository();
  for (const words of [
    ['auth', 'token', 'app', '--out', join(root, 'app.token')],
    ['cert', 'ca', '--out', root],
  ])
    expect((await site.run(words)).stderr).toContain('make sure that git ignores it');
  expect(untracked()).toBe('app.token\nca.key\nca.pem\n');
});

test('--keep neither counts nor removes the .gitignore', async () => {
  const directory = `${await site.files({})}/backups/`;
  for (const value of ['1', '2']) {
    await site.run(['create', site.newPath(), value]);
    await site.run(['backup', 'save', directory, '--keep', '1']);
  }
  expect(readdirSync(directory).sort()).toEqual(['.gitignore', expect.stringMatching(/\.zklb$/)]);
});

test('only its owner can read a new export, and an existing one keeps its mode', { tags: 'modes' }, async () => {
  const [path, file] = [site.newPath(), join(await site.files({}), 'app.json')];
  await site.run(['create', path, 'password']);
  await site.run(['export', path, '--to-file', file]);
  expect(modeOf(file)).toBe(0o600);
  chmodSync(file, 0o640);
  expect((await site.run(['export', path, '--to-file', file])).code).toBe(0);
  expect(modeOf(file)).toBe(0o640);
});
