import { execFileSync } from 'node:child_process';
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { zkl } from '../run-zkl.ts';
import { type Site, startSite } from './transfer-site.ts';

const cleanup = new Cleanup();
let site: Site;
beforeAll(async () => void (site = await startSite(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

const failure = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) as string });

test.each([{ db: null }, { 'db/schema.sql': 'x' }, { db: 'a file' }, { port: null }])(
  'a common parent does not make %j related enough to prune',
  async (files) => {
    const root = await site.tree({ db: null, 'db/host': 'db1', port: '80' });
    const before = await site.dump(root);
    const result = await site.run(['apply', await site.files(files), root, '--prune']);
    expect(result).toMatchObject(failure(1, 'no value in common'));
    expect(await site.dump(root)).toEqual(before);
  },
);

test('--max-delete counts deleted and cleared znodes, and --force does not override that limit', async () => {
  const root = await site.tree({ '.': 'cleared', a: '', b: '1' });
  const words = ['apply', await site.files({ a: '' }), root, '--prune', '--max-delete'];
  expect(await site.run([...words, '1', '--force'])).toMatchObject(failure(1, 'add --max-delete 2'));
  expect(await site.run([...words, '1', '--dry-run'])).toMatchObject(failure(0, 'will require --max-delete 2'));
  expect((await site.run([...words, '2'])).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, a: '' });
});

test.each([
  ['sets a value', { a: '2', b: '1' }, 'a was set'],
  ['creates a znode', { a: '1', b: '1', c: '1' }, 'c was created'],
  ['deletes a znode', { b: '1' }, 'a was deleted'],
])('`apply --prune --base` fails if another job %s that it would not write', async (_, theirs, what) => {
  const [first, second] = [await site.files(theirs), await site.files({ a: '1', b: '2' })];
  for (const isSimultaneous of [false, true]) {
    const root = await site.tree({ a: '1', b: '1' });
    const rest = [root, '--prune', '--base', `0x${(await site.client.get(root)).zxid.toString(16)}`];
    const runFirst = async () => expect((await site.run(['apply', first, ...rest])).code).toBe(0);
    if (!isSimultaneous) await runFirst();
    const result = await site.run(['apply', second, ...rest], isSimultaneous ? { beforeCommit: runFirst } : {});
    expect(result).toMatchObject(failure(isSimultaneous ? 3 : 1, `${root}/${what}`));
    if (!isSimultaneous) expect(await site.dump(root)).toEqual({ '.': null, ...theirs });
  }
});

test('`apply --base` without `--prune` keeps a later change outside its diff, and prints a note', async () => {
  const root = await site.tree({ a: '1', b: '1' });
  const base = `0x${(await site.client.get(root)).zxid.toString(16)}`;
  await site.client.set(`${root}/a`, 'by hand');
  const result = await site.run(['apply', await site.files({ a: '1', b: '2' }), root, '--base', base, '--json']);
  expect(result.code).toBe(0);
  expect(result.lines().at(-1)?.notes).toEqual([expect.stringContaining(`${root}/a was set`)]);
  expect(await site.dump(root)).toEqual({ '.': null, a: 'by hand', b: '2' });
});

test('`apply --text` stores small binary files and other encodings unchanged, and prints a note', async () => {
  const files = {
    control: '\n\x02eu\x10\n',
    'printable.pb': '\n\n0123456789\n',
    latin: Buffer.from('\xfc\r\n', 'latin1'),
  };
  const root = site.newPath();
  const result = await site.run(['apply', await site.files(files), root, '--text']);
  expect(result).toMatchObject(failure(0, 'Kept the bytes of 3 files'));
  expect(await site.dump(root)).toEqual({ ...files, '.': null, latin: '\xfc\r\n' });
});

test('`apply` does not replace a znode with a file whose name differs only in Unicode normalization', async () => {
  const [root, directory] = [
    await site.tree({ a: '1', 'z\u00fcrich': '1' }),
    await site.files({ a: '1', 'zu\u0308rich': '2' }),
  ];
  for (const options of [[], ['--prune']])
    expect(await site.run(['apply', directory, root, ...options])).toMatchObject(failure(1, 'LOOKALIKE_NAME'));
  expect(await site.dump(root)).toEqual({ '.': null, a: '1', 'z\u00fcrich': '1' });
  expect(await site.run(['apply', directory, site.newPath()])).toMatchObject(failure(0, 'decomposed Unicode'));
});

test('`apply` and `import` refuse a syntax error, unless they get --no-strict', async () => {
  const [root, directory] = [site.newPath(), await site.files({ 'a.json': '{\n"a": 1,}', 'b.yml': 'a: [', c: '{' })];
  for (const options of [[], ['--strict'], ['--force'], ['--dry-run']])
    expect(await site.run(['apply', directory, root, ...options])).toMatchObject(
      failure(2, 'a.json is not valid JSON, in line 2'),
    );
  expect(await site.client.exists(root)).toBeUndefined();
  expect(await site.run(['apply', directory, root, '--no-strict'])).toMatchObject({ code: 0, stderr: '' });
  const [copy, file] = [site.newPath(), join(site.directory, 'broken.json')];
  await site.run(['export', root, '--to-file', file]);
  expect(await site.run(['import', copy, '--from-file', file])).toMatchObject(failure(2, 'b.yml is not valid YAML'));
  expect(await site.client.exists(copy)).toBeUndefined();
  expect((await site.run(['import', copy, '--from-file', file, '--no-strict'])).code).toBe(0);
  expect(await site.dump(copy)).toEqual(await site.dump(root));
  expect(await site.run(['put', `${root}/a.json`, '{'])).toMatchObject(failure(0, 'is not valid JSON'));
  expect(await site.run(['put', `${root}/flags`, '--from-file', `${directory}/a.json`])).toMatchObject(
    failure(0, 'a.json is not valid JSON, in line 2'),
  );
});

test.each([[[]], [['--json']]])('`apply --hide-values` prints paths and no value, with %j', async (options) => {
  const [root, directory] = [
    await site.tree({ 'a.yaml': 'old-secret' }),
    await site.files({ 'a.yaml': 'a: *\n|secret' }),
  ];
  const words = ['apply', directory, root, '--check', '--hide-values', ...options];
  const refused = await site.run(words);
  expect([refused.code, refused.stdout + refused.stderr]).toEqual([2, expect.not.stringContaining('secret')]);
  const { code, stdout, stderr } = await site.run([...words, '--no-strict']);
  expect([code, stdout]).toEqual([4, expect.stringContaining(`${root}/a.yaml`)]);
  expect(stdout + stderr).not.toContain('secret');
});

test('`apply --exclude` neither stores nor prunes the excluded paths, and `apply` names files that git ignores', async () => {
  const files = { '.gitignore': '*.key\nlocal/\n', a: '1', 'db/b.key': 'x', 'local/c': 'x', 'db/local/.value': 'x' };
  const [root, directory] = [await site.tree({ a: '0', 'old.key': 'kept' }), await site.files(files)];
  execFileSync('git', ['init', '-q', directory]);
  expect(await site.run(['apply', directory, root, '--dry-run'])).toMatchObject(failure(2, 'git ignores 3 files'));
  const words = ['apply', directory, root, '--prune', '--exclude', '*.key', '--exclude', '/local/'];
  expect(await site.run(words)).toMatchObject(failure(2, 'git ignores 1 file (db/local/.value)'));
  expect((await site.run([...words, '--no-strict'])).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, a: '1', 'old.key': 'kept', db: null, 'db/local': 'x' });
  await symlink('db/b.key', join(directory, 'link'));
  expect(await site.run(words)).toMatchObject(failure(2, 'which is skipped'));
});

test('`apply` changes nothing if git ignores a file or the target of a link', async () => {
  const [root, directory] = [site.newPath(), await site.files({ '.gitignore': '*.key\n', a: '1', 'db/b.key': 'x' })];
  execFileSync('git', ['init', '-q', directory]);
  const words = ['apply', directory, root, '--text', '--prune'];
  expect(await site.run(words)).toMatchObject(failure(2, 'git ignores 1 file (db/b.key)'));
  expect(await site.client.exists(root)).toBeUndefined();
  expect((await site.run([...words, '--exclude', '*.key'])).code).toBe(0);
  await symlink('db/b.key', join(directory, 'link'));
  expect(await site.run(words)).toMatchObject(failure(2, 'git ignores 2 files'));
  expect(await site.dump(root)).toEqual({ '.': null, a: '1', db: null });
});

test('`apply --strict` refuses a YAML alias without an anchor, and does not repeat it', async () => {
  const result = await site.run([
    'apply',
    await site.files({ 'a.yml': 'password: *abc123' }),
    site.newPath(),
    '--strict',
  ]);
  expect(result).toMatchObject(failure(2, 'a.yml is not valid YAML, in line 1'));
  expect(result.stderr).not.toContain('abc123');
});

test('data that starts with a dash is not echoed in the error, and `-` with piped input is not stored as data', async () => {
  const path = site.newPath();
  const put = ['--endpoints', site.endpoint, 'put', path];
  const [key, piped] = await Promise.all([zkl([...put, "-----KEY'\nhunter2"]), zkl([...put, '-'], { stdin: 'text' })]);
  expect(key).toMatchObject(failure(2, 'put -- before it'));
  expect(key.stderr).not.toContain('hunter2');
  expect(piped).toMatchObject(failure(2, '--from-file -'));
  expect(await site.client.exists(path)).toBeUndefined();
});
