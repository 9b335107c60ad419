import { execFile } from 'node:child_process';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Inspector } from '@zkl/client-sdk/inspect';
import { requests } from '@zkl/zookeeper/testing';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { fileWith, startGuarded, tokenOf } from '../../auth/support.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { openSession } from '../../zookeeper/harness.ts';
import { startZkl, zkl } from '../run-zkl.ts';
import { type Contents, numbered, runInProcess, type Site, startSite } from './transfer-site.ts';

const cleanup = new Cleanup();
let site: Site;
beforeAll(async () => void (site = await startSite(cleanup, { zookeeper: { enabled: true } })));
afterAll(() => cleanup[Symbol.asyncDispose]());

const hex = (zxid: bigint): string => `0x${zxid.toString(16)}`;
const now = async (): Promise<string> => hex((await site.client.get('/')).zxid);
const saved = async (text: string): Promise<string> => join(await site.files({ 'f.json': text }), 'f.json');

const name = fc.constantFrom(
  'a',
  'b',
  'a-b',
  'a b',
  'a.b',
  '10',
  '9',
  'é',
  '名',
  '"',
  '\\',
  '-x',
  '\u202e',
  'toString',
);
const value = fc.oneof(
  fc.constantFrom(null, '', '\ufeffa\r\n', 'é\ufeff', 'null', '\n'),
  fc.string({ unit: 'binary' }),
  fc.uint8Array(),
);
const randomTree = fc
  .array(fc.tuple(fc.array(name, { maxLength: 4 }), value), { maxLength: 25, size: 'max' })
  .map((znodes) => {
    const contents = new Map<string, Contents[string]>([['.', null]]);
    for (const [names, data] of znodes) {
      const paths = names.map((_, index) => names.slice(0, index + 1).join('/'));
      for (const path of paths) contents.set(path, contents.get(path) ?? null);
      contents.set(paths.at(-1) ?? '.', data);
    }
    return Object.fromEntries(contents);
  });

test('`export` and `import` reproduce random trees, even over another tree with --prune', async () => {
  await fc.assert(
    fc.property(randomTree, fc.option(randomTree), async (contents, other) => {
      const [from, to] = [await site.tree(contents), other ? await site.tree(other) : site.newPath()];
      const { stdout } = await site.run(['export', from]);
      expect(JSON.parse(stdout)).toHaveProperty('znodes.length', Object.keys(contents).length);
      expect((await site.run(['import', to, '--from-file', await saved(stdout), '--prune', '--force'])).code).toBe(0);
      expect(await site.dump(to)).toEqual(await site.dump(from));
      expect((await site.run(['export', to])).stdout).toBe(stdout);
    }),
    { numRuns: 25 },
  );
});

test('apply makes a random tree equal to a random directory, and a second apply writes nothing', async () => {
  await fc.assert(
    fc.property(randomTree, randomTree, async (contents, other) => {
      const paths = Object.keys(contents);
      const isParent = (path: string): boolean => path === '.' || paths.some((each) => each.startsWith(`${path}/`));
      const files = Object.entries(contents).map(([path, data]) => [
        data !== null && isParent(path) ? `${path}/.value` : path,
        data,
      ]);
      const [directory, to] = [await site.files(Object.fromEntries(files) as Contents), await site.tree(other)];
      const apply = ['apply', directory, to, '--prune', '--force'];
      expect((await site.run(apply)).code).toBe(0);
      expect(await site.dump(to)).toEqual(await site.dump(await site.tree(contents)));
      const beforeCommit = vi.fn();
      expect((await site.run(apply, { beforeCommit })).stdout).toMatch(/^no changes/);
      expect(beforeCommit).not.toHaveBeenCalled();
    }),
    { numRuns: 25 },
  );
});

test('`export` shows the tree at one zxid, whatever is written between its pages', async () => {
  const { client } = site;
  const contents = { a: 'a', 'a/x': '1', 'a/x/y': '2', b: 'b', 'b/x': '3', 'b/x/y': '4', c: null, d: '' };
  const changes: ((root: string) => Promise<unknown>)[] = [
    (root) => client.transaction().set(`${root}/a/x/y`, 'new').set(`${root}/d`, null).set(root, 'new').commit(),
    (root) => client.deleteRecursive(`${root}/b`),
    (root) => client.transaction().create(`${root}/c/new`).create(`${root}/a/x/new`).commit(),
    (root) => client.transaction().deleteRecursive(`${root}/a/x`).create(`${root}/a/x`, 'again').commit(),
    (root) => client.deleteRecursive(root),
    (root) => client.transaction().deleteRecursive(root).create(root, 'again').create(`${root}/z`).commit(),
  ];
  const expected = (await site.run(['export', await site.tree(contents)])).stdout;
  for (const change of changes) {
    for (const page of [1, 2, 4]) {
      const root = await site.tree(contents);
      const at = await now();
      let changed: Promise<unknown> | undefined;
      const beforeList = (count: number): unknown => count >= page && (changed ??= change(root));
      expect((await site.run(['export', root], { beforeList })).stdout).toBe(expected);
      expect(changed).toBeDefined();
      expect((await site.run(['export', root, '--at', at])).stdout).toBe(expected);
    }
  }
});

test('`export --at` fails clearly before the znode existed, in the future, or beyond the change history', async () => {
  await using own = new Cleanup();
  const short = await startSite(own, { limits: { historyChangesMax: 100 } });
  const { zxid: early } = await short.client.create('/quiet', 'same');
  const { zxid } = await short.client.create('/busy', 'old');
  expect((await short.run(['export', '/busy', '--at', hex(early)])).stderr).toContain('there was no znode /busy at');
  expect(await short.run(['export', '/busy', '--at', '9:9'])).toMatchObject({ code: 2, stdout: '' });
  await Promise.all(Array.from({ length: 500 }, () => short.client.set('/busy', 'new')));
  const directory = await short.files({ 'kept.json': 'kept' });
  const gone = await short.run(['export', '/busy', '--at', hex(zxid), '--to-file', join(directory, 'kept.json')]);
  expect([gone.code, gone.stderr]).toEqual([1, expect.stringContaining('HISTORY_GONE  cannot read /busy at zxid')]);
  expect([await readdir(directory), await readFile(join(directory, 'kept.json'), 'utf8')]).toEqual([
    ['kept.json'],
    'kept',
  ]);
  // A subtree that has not changed since that zxid needs no change history.
  expect((await short.run(['export', '/quiet', '--at', hex(zxid)])).stdout).toContain('"same"');
});

test('`export` includes containers and TTLs, and omits ephemeral znodes and quotas with a note', async () => {
  const [root, copy] = [await site.tree({}), site.newPath()];
  await using session = await site.client.session();
  await session.create(`${root}/lock`, null, { mode: 'container' });
  await session.create(`${root}/lock/holder`, 'me', { mode: 'ephemeral' });
  await session.create(`${root}/lease`, 'x', { ttlMs: 600_000 });
  await session.setQuota(root, { countHard: 10 });
  expect((await site.run(['export', root])).stderr).toContain(`Left out 1 ephemeral znode (${root}/lock/holder)`);
  const exported = await site.run(['export', root, '--json']);
  expect(exported.lines()).toMatchObject([
    { ok: true, count: 3, ephemerals: 1, notes: [/ephemeral/, /1 quota/, /sequence counter/] },
  ]);
  await site.run(['import', copy, '--from-file', await saved(exported.stdout)]);
  expect(await site.dump(copy)).toEqual({ '.': null, lease: 'x', lock: null });
  expect((await new Inspector(site.client).listAttributes(copy)).znodes).toMatchObject([
    { path: `${copy}/lease`, ttlMs: 600_000 },
    { path: `${copy}/lock`, container: true },
  ]);
});

test('an import of more containers than one transaction holds succeeds', async () => {
  const [root, copy] = [await site.tree({}), site.newPath()];
  const names = Array.from({ length: 600 }, (_, at) => `${root}/${at}`);
  await Promise.all(
    names.flatMap((name) => [site.client.create(name, null, { mode: 'container' }), site.client.create(`${name}/x`)]),
  );
  expect((await site.run(['cp', root, copy])).code).toBe(0);
  expect((await site.client.count(copy)).count).toBe(1_200);
});

test('a znode with a ZooKeeper ACL is copied without it only with --drop-acls', async () => {
  const [root, copy] = [await site.tree({}), site.newPath()];
  const { client: zookeeper } = await openSession(cleanup, site.endpoint);
  await zookeeper.call(
    requests.create(`${root}/secret`, 'x', { acl: [{ scheme: 'world', id: 'anyone', permissions: 1 }] }),
  );
  const { stdout, stderr } = await site.run(['export', root]);
  expect(stderr).toContain(`Left out the ZooKeeper ACL of 1 znode (${root}/secret)`);
  const file = await saved(stdout);
  for (const words of [
    ['import', copy, '--from-file', file],
    ['cp', root, copy],
    ['mv', root, copy],
  ])
    expect((await site.run(words)).stderr).toContain('HAS_ACL');
  expect(await site.client.exists(copy)).toBeUndefined();
  // Setting a znode keeps its ACL.
  expect((await site.run(['import', root, '--from-file', file])).code).toBe(0);
  expect((await site.run(['import', copy, '--from-file', file, '--drop-acls'])).code).toBe(0);
});

test('a large `import` from a pipe changes nothing if it is truncated, and warns that it is not atomic', async () => {
  const [from, to] = [await site.tree(numbered(1_500)), site.newPath()];
  const { stdout } = await site.run(['export', from]);
  const words = ['import', `${to}/deep/er`, '--endpoints', site.endpoint];
  const cut = await zkl(words, { stdin: stdout.slice(0, -4) });
  expect([cut.code, cut.stderr]).toEqual([
    2,
    expect.stringContaining('standard input, line 1502, column 38: the input ends'),
  ]);
  expect(await site.client.exists(to)).toBeUndefined();
  const whole = await zkl(words, { stdin: stdout });
  expect([whole.code, whole.stderr]).toEqual([
    0,
    expect.stringContaining('1503 changes do not fit into one transaction'),
  ]);
  expect(await site.dump(`${to}/deep/er`)).toEqual(await site.dump(from));
});

test('an interrupted import exits with 3, and a second attempt finishes it', async () => {
  const [from, to] = [await site.tree(numbered(1_500)), site.newPath()];
  const words = ['import', to, '--from-file', await saved((await site.run(['export', from])).stdout)];
  const first = await site.run(words, { beforeCommit: (count, interrupt) => count === 2 && interrupt() });
  expect([first.code, first.stderr]).toEqual([
    3,
    expect.stringContaining('PARTIAL: 1024 of 1501 changes were applied'),
  ]);
  expect((await site.run(words)).stdout).toContain('477 created, 0 updated, 0 deleted, 1024 unchanged');
  expect(await site.dump(to)).toEqual(await site.dump(from));
});

test('an export that does not fit into its output file fails, even in its last write', async () => {
  const { command, args, options } = startZkl.commandLine(['export', await site.tree({ a: 'x'.repeat(5_000) })]);
  const script = `trap '' XFSZ; ulimit -f 1; exec "$@" --endpoints ${site.endpoint} > "$0"`;
  const run = promisify(execFile)('sh', ['-c', script, join(site.directory, 'cut.json'), command, ...args], options);
  await expect(run).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('is incomplete') as unknown });
});

test('`apply` splits its transaction if the servers have a lower size limit', async () => {
  await using own = new Cleanup();
  const small = await startSite(own, { limits: { valueBytesMax: 500_000, pendingBytesMax: 1_048_576 } });
  const large = 'x'.repeat(400_000);
  const { code, stderr } = await small.run(['apply', await small.files({ a: large, b: large, c: large }), '/large']);
  expect([code, stderr]).toEqual([0, expect.stringContaining('not atomic')]);
  expect((await small.client.count('/large')).count).toBe(3);
});

test('`mv`, `apply --prune` and `undo` remove a quota only for an administrator', async () => {
  await using own = new Cleanup();
  const { server, ops } = await startGuarded(own);
  const run = async (name: string, words: string[]) =>
    runInProcess(`127.0.0.1:${server.address.port}`, words, { tokenFile: await fileWith(own, tokenOf(name)) });
  const directory = await site.files({ a: '1' });
  for (const wordsAt of [
    () => ['mv', '/top/app/q', '/top/app/moved', '--drop-quotas'],
    () => ['apply', directory, '/top/app', '--prune'],
    (zxid: bigint) => ['undo', '/top/app', '--at', `0x${zxid.toString(16)}`],
  ]) {
    const words = wordsAt((await ops.set({ path: '/top/apple' })).header!.zxid);
    await ops.create({ path: '/top/app/q' });
    await ops.setQuota({ path: '/top/app/q', quota: { countHard: 5n } });
    const refused = { code: 1, stderr: expect.stringContaining('quota needs admin') as unknown };
    expect(await run('app', words), words[0]).toMatchObject(refused);
    expect(await run('ops', words), words[0]).toMatchObject({ code: 0 });
    expect((await ops.exists({ path: '/top/app/q' })).stat).toBeUndefined();
  }
});

test('a grant for the subtree is enough for `apply`, `export`, `import`, `cp` and `mv`', async () => {
  await using own = new Cleanup();
  const { server } = await startGuarded(own);
  const tokenFile = await fileWith(own, tokenOf('app'));
  const run = (...words: string[]) => runInProcess(`127.0.0.1:${server.address.port}`, words, { tokenFile });
  const directory = await site.files({ a: '1' });
  const file = join(site.directory, 'granted.json');
  await writeFile(file, 'replaced');
  for (const words of [
    ['apply', directory, '/top/app', '--prune'],
    ['export', '/top/app', '--to-file', file],
    ['import', '/top/app/x/y', '--from-file', file],
    ['cp', '/top/app/x', '/top/app/copy'],
    ['mv', '/top/app/copy', '/top/app/new/copy'],
    ['du', '/top/app'],
    ['find', '/top/app'],
  ])
    expect(await run(...words), words.join(' ')).toMatchObject({ code: 0 });
  for (const words of [
    ['export', '/top'],
    ['mv', '/top/app/x', '/top/apple/x'],
  ])
    expect(await run(...words)).toMatchObject({ code: 1, stderr: expect.stringContaining('NO_AUTH') as unknown });
});
