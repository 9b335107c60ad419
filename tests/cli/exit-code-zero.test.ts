/** Exit code 0 promises that all is well. In each test here, something is not. */
import { execFile, execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { Schedules, ZklError } from '@zkl/client-sdk';
import { afterAll, afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Environment, main } from '../../packages/cli/src/main.ts';
import { ClusterAccess } from '../../packages/client-sdk/src/engine/cluster-access.ts';
import { OVERRIDDEN } from '../../packages/client-sdk/src/recipes/schedule/planning/overridden-times.ts';
import { replace } from '../../packages/log-store/src/testing/stub-node-builtins.ts';
import { Cleanup } from '../support/cleanup.ts';
import { storeJob } from '../support/stored-job.ts';
import { startZkl, zkl } from './run-zkl.ts';
import { numbered, startSite } from './transfer/transfer-site.ts';

const cleanup = new Cleanup();
const site = await startSite(cleanup);
const { client } = site;
afterAll(() => cleanup[Symbol.asyncDispose]());
afterEach(() => void (process.exitCode = undefined));

const failure = (code: number, message: string) => ({ code, stderr: expect.stringContaining(message) as string });

test('`status --check` fails for a problem that is not ignored, and if it could not look for one', async () => {
  await using own = new Cleanup();
  const { client, run } = await startSite(own);
  await client.put('/full/a', '');
  await client.setQuota('/full', { countHard: 2 });
  // The machine of a test can have problems of its own, such as a full disk.
  const check = async (...ignored: string[]) => {
    const { code, lines } = await run([
      'status',
      '--check',
      '--json',
      ...ignored.flatMap((name) => ['--ignore', name]),
    ]);
    return { code, names: (lines().at(-1)!['problems'] as { name: string }[]).map(({ name }) => name) };
  };
  const { names } = await check();
  expect(await check(...names.filter((name) => name !== 'ZklQuotaFull'))).toEqual({ code: 1, names: ['ZklQuotaFull'] });
  expect(await check(...names)).toEqual({ code: 0, names: [] });

  // oxlint-disable-next-line typescript/unbound-method
  const { ask } = ClusterAccess.prototype;
  const timeout = new ZklError({ code: 'TIMEOUT', message: 'No reply', outcome: 'rejected' });
  using asking = vi.spyOn(ClusterAccess.prototype, 'ask');
  asking.mockImplementation(function (this: ClusterAccess, ...args) {
    return args[1].method.name === 'CheckData' ? Promise.reject(timeout) : ask.apply(this, args);
  });
  expect(await check(...names)).toEqual({ code: 1, names: [] });
});

describe('`schedules --check`', () => {
  const failed = { scheduledAt: 60_000, attempts: 1, outcome: 'failed', error: 'no' };

  test.for([
    ['a failed run', [failed], 1],
    ['a cancelled run', [{ ...failed, isCancelled: true }], 0],
    ['a cancelled run after a failed one', [failed, { ...failed, scheduledAt: 120_000, isCancelled: true }], 1],
  ] as const)('after %s of one job', async ([, runs, code]) => {
    const path = await site.tree({});
    for (const [name, fields] of Object.entries({ a: {}, b: { runs } })) {
      await storeJob(client, `${path}/${name}`, fields);
      // A paused job needs no instance.
      await new Schedules(client, path).pause(name);
    }
    for (const name of [[], ['b']])
      expect((await site.run(['schedules', ...name, '--check', '--path', path])).code).toBe(code);
  });

  test('`run` and `retry` name a time that the expression of a failed deploy skipped', async () => {
    const path = await site.tree({});
    const skipped = { scheduledAt: 120_000, attempts: 0, outcome: 'skipped', reason: 'missed', error: OVERRIDDEN };
    for (const name of ['a', 'b']) await storeJob(client, `${path}/${name}`, { runs: [failed, skipped] });
    const print = async (...words: string[]) => (await site.run(['schedules', ...words, '--path', path])).stdout;
    expect(await print('run', 'a')).toContain('retry NAME 1970-01-01T00:02:00');
    expect(await print('retry', 'b', '1970-01-01T00:01:00Z')).toContain('afterwards: 1970-01-01T00:02:00');
  });

  test('fails without a job', async () => {
    expect(await site.run(['schedules', '--check', '--path', await site.tree({})])).toMatchObject(
      failure(1, 'NO_JOBS'),
    );
  });
});

test.for([
  ['compare version % = 9 ; set % new', 1],
  ['set % new ; check % 9', 1],
  ['compare version % = 9 ; set % new ; else ; check % 9', 1],
  ['compare version % = 9 ; set % new ; else', 0],
] as const)('`txn %s` writes nothing, and exits with %i', async ([statements, expected]) => {
  const path = await site.tree({ '.': 'old' });
  const { code, lines } = await site.run(['txn', '--json', ...statements.replaceAll('%', path).split(' ')]);
  expect([code, lines().at(-1)]).toMatchObject([expected, { committed: expected === 0 }]);
  expect(await site.dump(path)).toEqual({ '.': 'old' });
});

test('`backup verify` fails if one backup of a directory is damaged, or if it has none', async () => {
  const directory = await site.files({});
  expect((await site.run(['backup', 'verify', directory])).code).toBe(1);
  const [intact, damaged] = [join(directory, 'a.zklb'), join(directory, 'b.zklb')];
  await site.run(['backup', 'save', intact]);
  expect((await site.run(['backup', 'verify', directory])).code).toBe(0);
  const bytes = await readFile(intact);
  bytes[bytes.length >> 1]! ^= 4;
  await writeFile(damaged, bytes);
  expect(await site.run(['backup', 'verify', directory])).toMatchObject(failure(1, 'BACKUP_DAMAGED'));
});

test.for([
  ['a command that fails', 'cp /missing %/copy', 'stopped at line 2'],
  ['an unknown command', 'copy %/a %/copy', 'stopped at line 2'],
  ['JSON that would lose its quotes', 'create %/copy {"a":1}', 'stopped at line 2'],
  ['a quote that stays open', 'create %/copy "a', 'nothing from line 2 on was run'],
])('a script stops at %s', async ([, line, message]) => {
  const root = await site.tree({});
  const stdin = new PassThrough().end(`create %/a 1\n${line}\ndelete %/a\n`.replaceAll('%', root));
  const stdout = new PassThrough();
  const environment = { stdin, stdout, stderr: stdout, variables: {} } as unknown as Environment;
  const code = await main(['--endpoints', site.endpoint], environment);
  expect({ code, stderr: await text(stdout.end()) }).toMatchObject(failure(1, message!));
  expect(await site.dump(root)).toEqual({ '.': null, a: '1' });
});

test('`create` without data does not ignore the input from child_process', async () => {
  const path = site.newPath();
  const result = await zkl(['create', path, '--endpoints', site.endpoint], { stdin: 'value' });
  expect(result).toMatchObject(failure(2, 'standard input is redirected'));
  expect(await client.exists(path)).toBeUndefined();
});

test('`create` without data neither ignores nor consumes its standard input', { tags: 'posix' }, async () => {
  const path = site.newPath();
  const { command, args, options } = startZkl.commandLine(['create', path, '--endpoints', site.endpoint]);
  const script = 'echo value | { "$@"; echo "exit $?"; cat; }';
  expect(await promisify(execFile)('sh', ['-c', script, 'sh', command, ...args], options)).toEqual({
    stdout: 'exit 2\nvalue\n',
    stderr: expect.stringContaining('standard input is redirected') as string,
  });
  expect(await client.exists(path)).toBeUndefined();
});

test('`create` without data accepts an empty pipe that is closed, as from cron', { tags: 'posix' }, async () => {
  const path = site.newPath();
  const { command, args, options } = startZkl.commandLine(['create', path, '--endpoints', site.endpoint]);
  expect((await promisify(execFile)('sh', ['-c', ': | "$@"', 'sh', command, ...args], options)).stderr).toBe('');
  expect((await client.get(path)).data).toBeNull();
});

test.for([
  ['a file with data', 'echo value > input', 2],
  ['an empty file', ': > input', 0],
  ['/dev/null', 'ln -s /dev/null input', 0],
] as const)('`create` without data checks an input that is %s', { tags: 'posix' }, async ([, script, code]) => {
  const [path, cwd] = [site.newPath(), await site.files({})];
  execFileSync('sh', ['-c', script], { cwd });
  const { fstatSync } = fs;
  replace(fs, 'fstatSync', (fd: number) => (fd === 0 ? fs.statSync(join(cwd, 'input')) : fstatSync(fd)));
  expect((await site.run(['create', path])).code).toBe(code);
  expect((await client.exists(path)) !== undefined).toBe(code === 0);
});

describe.for(['apply', 'import'])('`%s`', (command) => {
  async function wordsFor(contents: Record<string, string>, root: string): Promise<string[]> {
    if (command === 'apply') return ['apply', await site.files(contents), root];
    const file = join(await site.files({}), 'export.json');
    await site.run(['export', await site.tree(contents), '--to-file', file]);
    return ['import', root, '--from-file', file];
  }

  test('with --check exits with 4 until the subtree is equal', async () => {
    const words = await wordsFor({ a: '2' }, await site.tree({ a: '1' }));
    const codes = [];
    for (const flags of [['--check'], ['--check'], [], ['--check']])
      codes.push((await site.run([...words, ...flags])).code);
    expect(codes).toEqual([4, 4, 0, 0]);
  });

  test('refuses broken JSON', async () => {
    const root = site.newPath();
    expect(await site.run(await wordsFor({ 'a.json': '{' }, root))).toMatchObject(failure(2, 'not valid JSON'));
    expect(await client.exists(root)).toBeUndefined();
  });

  test.for([
    ['a znode that it writes', 'a', 1],
    ['another znode, with --base and --prune', 'b', 3],
  ] as const)('fails if another client sets %s', async ([, name, code]) => {
    const root = await site.tree({ a: '1', b: '1' });
    const words = await wordsFor({ a: '2', b: '1' }, root);
    const flags = name === 'a' ? [] : ['--prune', '--base', String((await client.get(root)).zxid)];
    const beforeCommit = () => client.set(`${root}/${name}`, 'theirs');
    expect(await site.run([...words, ...flags], { beforeCommit })).toMatchObject(failure(code, 'CHANGED'));
    expect(await site.dump(root)).toMatchObject({ [name]: 'theirs' });
  });

  test('does not prune a subtree that has nothing in common with its input', async () => {
    const root = await site.tree({ b: '1' });
    expect(await site.run([...(await wordsFor({ a: '1' }, root)), '--prune'])).toMatchObject(
      failure(1, 'PRUNE_REFUSED'),
    );
    expect(await site.dump(root)).toEqual({ '.': null, b: '1' });
  });
});

test('`import` exits with 3 if a transaction after the first fails', async () => {
  const [root, file] = [await site.tree(numbered(600)), join(site.directory, 'small.json')];
  await site.run(['export', await site.tree({ n00000: '0' }), '--to-file', file]);
  const beforeCommit = (count: number) => count === 2 && client.set(`${root}/n00599`, 'theirs');
  expect(await site.run(['import', root, '--from-file', file, '--prune'], { beforeCommit })).toMatchObject(
    failure(3, 'PARTIAL'),
  );
});

test('`apply` refuses a file that git ignores', async () => {
  const [root, directory] = [site.newPath(), await site.files({ '.gitignore': '*.key\n', 'a.key': 'secret' })];
  execFileSync('git', ['init', '-q', directory]);
  expect(await site.run(['apply', directory, root])).toMatchObject(failure(2, 'git ignores'));
  expect(await client.exists(root)).toBeUndefined();
});

describe('`apply` of a directory that git ignores', () => {
  async function built(rules: string, files: Record<string, string>): Promise<string> {
    const directory = await site.files({ '.gitignore': rules, 'out/app/a': '1', 'b.key': 'tracked', ...files });
    execFileSync('git', ['init', '-q', directory]);
    execFileSync('git', ['add', '-f', 'b.key'], { cwd: directory });
    return join(directory, 'out/app');
  }

  test.for(['out', '/out/app/', '*', 'out/app/*'])('by the rule %s stores it, with a note', async (rule) => {
    const root = site.newPath();
    const words = ['apply', await built(`${rule}\n`, {}), root];
    for (const flags of [['--dry-run'], []])
      expect(await site.run([...words, ...flags])).toMatchObject(failure(0, 'Git ignores the whole directory'));
    expect(await site.dump(root)).toEqual({ '.': null, a: '1' });
  });

  test('has no note if git does not ignore it', async () => {
    const words = ['apply', await built('*.key\n', {}), site.newPath()];
    expect(await site.run(words)).toMatchObject({ code: 0, stderr: '' });
  });

  test.for([
    ['its own', 'out\n', { 'out/app/.gitignore': '/b.key\n' }],
    ["the repository's", 'out\r\n*.key\r\n', {}],
    ['anchored', 'out\n/out/app/b.key\n', {}],
    ['deep', 'out/*\n**/b.key\n', {}],
    ['further', 'out/**\n*.key\n', {}],
  ] as const)('refuses a file that %s rules ignore', async ([, rules, files]) => {
    const directory = await built(rules, { ...files, 'out/app/b.key': 'secret' });
    expect(await site.run(['apply', directory, site.newPath()])).toMatchObject(failure(2, 'ignores 1 file (b.key)'));
  });
});

test('`apply` refuses a file that a nested repository ignores', async () => {
  const directory = await site.files({ 'shared/.gitignore': '*.key\n', 'shared/b.key': 'secret' });
  for (const each of [directory, join(directory, 'shared')]) execFileSync('git', ['init', '-q', each]);
  expect(await site.run(['apply', directory, site.newPath()])).toMatchObject(failure(2, '(shared/b.key)'));
});

test('without git, `apply` refuses only a directory in a working tree', { tags: 'symlinks' }, async () => {
  const tree = await site.files({ '.git/objects': null, 'config/a': '1', 'volume/..1/a': '1' });
  fs.symlinkSync('..1', join(tree, 'volume/..data'));
  vi.stubEnv('PATH', tree);
  onTestFinished(() => void vi.unstubAllEnvs());
  const apply = (directory: string, ...flags: string[]) => site.run(['apply', directory, site.newPath(), ...flags]);
  const refused = await apply(join(tree, 'config'));
  expect(refused).toMatchObject(failure(2, 'git cannot run'));
  expect(refused.stderr).toContain('safe.directory');
  expect((await apply(join(tree, 'config'), '--no-strict')).code).toBe(0);
  for (const directory of [join(tree, 'volume'), await site.files({ a: '1' })])
    expect((await apply(directory)).code).toBe(0);
});
