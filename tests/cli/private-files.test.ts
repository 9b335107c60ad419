import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { type Site, startSite } from './transfer/transfer-site.ts';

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

test("the user's own directory gets no .gitignore, but git ignores each secret that is named there", async () => {
  const { root, untracked } = await newRepository();
  for (const words of [
    ['auth', 'token', 'app', '--out', join(root, 'app.token')],
    ['cert', 'ca', '--out', root],
    ['backup', 'save', join(root, 'a.zklb')],
  ])
    expect((await site.run(words)).stderr).toContain('was added to .git/info/exclude');
  expect(untracked()).toBe('ca.pem\n');
  expect((await site.run(['auth', 'token', 'app'])).code).toBe(0);
});

test.for(['with', 'without'])("%s git, backups in the user's directory are hidden, and nothing else", async (how) => {
  const { root, untracked } = await newRepository();
  writeFileSync(join(root, 'zkl-notes.md'), '');
  writeFileSync(join(root, 'zkl.0123456789ab.part'), 'left by a killed save');
  if (how === 'without') vi.stubEnv('PATH', root);
  const [first, second] = [await site.run(['backup', 'save', root]), await site.run(['backup', 'save', root])];
  vi.unstubAllEnvs();
  expect([first.stderr, second.stderr]).toEqual([expect.stringContaining('is secret, so it was added'), '']);
  expect(untracked()).toBe(`${how === 'with' ? '' : '.gitignore\n'}zkl-notes.md\n`);
});

test('git ignores what `backup follow` writes to an existing directory', async () => {
  const { root, untracked } = await newRepository();
  const abort = new AbortController();
  await site.run(['backup', 'follow', root], {
    abort,
    onOutput: (text) => text.includes('caught up') && abort.abort(),
  });
  expect(readdirSync(root)).toContainEqual(expect.stringMatching(/\.zklw$/));
  expect(untracked()).toBe('');
});

test.for(['server db1.example', 'client app', 'cluster db1.example'])(
  'git ignores the secrets of `cert %s` in a directory of the user',
  async (command) => {
    const { root, untracked } = await newRepository();
    const [authority, out] = [join(root, 'authority'), join(root, 'out')];
    for (const directory of [authority, out]) mkdirSync(directory);
    await site.run(['cert', 'ca', '--out', authority]);
    const { code } = await site.run(['cert', ...command.split(' '), '--out', out, '--authority', authority]);
    expect(code).toBe(0);
    expect(untracked()).toMatch(/^authority\/ca.pem\n(?:out\/.*\.(?:pem|yaml)\n)+$/);
  },
);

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
