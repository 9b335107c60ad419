import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startZkl } from '../run-zkl.ts';
import { numbered, type Site, startSite } from './transfer-site.ts';

const cleanup = new Cleanup();
let site: Site;
beforeAll(async () => void (site = await startSite(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

test('`apply --dry-run` prints a diff and writes nothing, and --check exits with 4 until it is applied', async () => {
  const root = await site.tree({ file: 'a\nb\nc\n', old: '\x1b[2J', port: '80', same: '' });
  const directory = await site.files({ file: 'a\nB\r\nc\n', 'new\u202e': Buffer.from([0xff]), port: '80\n', same: '' });
  const before = await site.dump(root);
  const { code, stdout } = await site.run(['apply', directory, root, '--prune', '--dry-run']);
  expect(code).toBe(0);
  expect(stdout.replaceAll(root, '').replace(/zxid .*\n$/, '')).toBe(String.raw`update /file
  @@ -1,3 +1,3 @@
   a
  -b
  +B\r
   c
create /new\u{202e}
  +1 bytes 0xff
delete /old
  -"\u{1b}[2J"
update /port
  -"80"
  +"80\n"
dry run: 1 to create, 2 to update, 1 to delete
`);
  const check = await site.run(['apply', directory, root, '--check', '--json']);
  expect(check.code).toBe(4);
  expect(check.lines().slice(-2)).toMatchObject([
    { change: 'update', path: `${root}/port`, before: { value: '80' }, after: { value: '80\n' } },
    { dryRun: true, created: 1, updated: 2, deleted: 0, unchanged: 2 },
  ]);
  expect(await site.dump(root)).toEqual(before);
  expect((await site.run(['apply', directory, root])).stderr).toContain(`does not have 1 znode (${root}/old)`);
  expect((await site.run(['apply', directory, root, '--check'])).code).toBe(0);
});

test('`apply` skips hidden and backup files, and does not prune znodes with such names', async () => {
  const files = { a: '1', '.git/HEAD': 'x', '.env': 'x', 'a~': 'x', '#a#': 'x', 'a.bak': 'x', 'Thumbs.db': 'x' };
  const [directory, root] = [await site.files(files), await site.tree({ a: '0', '.own': null, '.own/child': 'kept' })];
  expect((await site.run(['apply', directory, root, '--prune'])).stderr).toContain('Skipped 5 hidden or backup files');
  expect(await site.dump(root)).toEqual({ '.': null, a: '1', '.own': null, '.own/child': 'kept' });
  await site.run(['apply', directory, root, '--prune', '--all']);
  expect(await site.dump(root)).toEqual({ ...files, '.': null, '.git/HEAD': undefined });
});

test('`apply` keeps the data of a znode whose directory has no .value file, unless it prunes', async () => {
  const [directory, root] = [await site.files({ 'a/b': '1' }), await site.tree({ a: 'own' })];
  await site.run(['apply', directory, root]);
  expect(await site.dump(root)).toEqual({ '.': null, a: 'own', 'a/b': '1' });
  await site.run(['apply', directory, root, '--prune']);
  expect(await site.dump(root)).toEqual({ '.': null, a: null, 'a/b': '1' });
});

test('`apply` stores files byte for byte, and --text normalizes encodings and line ends', async () => {
  const binary = Buffer.from('a\0\r\n');
  const files = { unix: 'a\nb\n', windows: '\ufeffa\r\nb\r\n', wide: Buffer.from('\ufeffa\r\nb', 'utf16le'), binary };
  const [directory, root] = [await site.files(files), site.newPath()];
  const { stderr } = await site.run(['apply', directory, root]);
  for (const note of ['byte-order mark in 2 files', 'CRLF line ends in 2 files']) expect(stderr).toContain(note);
  expect(await site.dump(root)).toMatchObject({ unix: 'a\nb\n', windows: '\xef\xbb\xbfa\r\nb\r\n' });
  await site.run(['apply', directory, root, '--text']);
  expect(await site.dump(root)).toEqual({ '.': null, unix: 'a\nb', windows: 'a\nb', wide: 'a\nb', binary: 'a\0\r\n' });
});

test('`apply` reports CR line ends, and --text converts them, so that a YAML comment ends', async () => {
  const [directory, root] = [await site.files({ 'a.yaml': '# comment\rport: 1\r' }), site.newPath()];
  expect((await site.run(['apply', directory, root])).stderr).toContain('Kept CR line ends in 1 file');
  await site.run(['apply', directory, root, '--text', '--strict']);
  expect(await site.dump(root)).toEqual({ '.': null, 'a.yaml': '# comment\nport: 1' });
});

test('`apply` follows the symlinks of a mounted ConfigMap', async () => {
  const [directory, root] = [await site.files({ '..2026_01_01/key': 'value' }), site.newPath()];
  await symlink('..2026_01_01', join(directory, '..data'));
  await symlink('..data/key', join(directory, 'key'));
  await symlink('key', join(directory, '..2026_01_01/alias'));
  await site.run(['apply', directory, root]);
  expect(await site.dump(root)).toEqual({ '.': null, key: 'value', alias: 'value' });
});

test('`apply` of an invalid directory changes nothing, and the error names the file', async () => {
  const linked = async (target: string): Promise<string> => {
    const directory = await site.files({ a: '1' });
    await symlink(target, join(directory, 'link'));
    return directory;
  };
  const root = site.newPath();
  for (const [directory, message] of [
    [join(site.directory, 'typo'), 'typo: cannot be read: no such file or directory'],
    [join(await site.files({ a: '1' }), 'a'), 'a: not a directory'],
    [await site.files({ a: '1', 'z\x1b': '' }), 'z\\u{1b}: cannot be a znode'],
    [await site.files({ a: '1', big: Buffer.alloc(1_048_577) }), 'big: 1048577 bytes are too many'],
    [await linked('missing'), 'link: cannot be read'],
    [await linked('.'), 'link: a symbolic link to its own ancestor'],
    [await linked(await site.files({ other: '1' })), 'which is outside the directory'],
  ] as const) {
    const { code, stderr } = await site.run(['apply', directory, root, '--prune']);
    expect([code, stderr]).toEqual([2, expect.stringContaining(message)]);
  }
  expect(await site.client.exists(root)).toBeUndefined();
});

test('`apply` refuses a symlink to a file that it skips', async () => {
  const root = site.newPath();
  for (const [name, target, ...options] of [
    ['link', '.env'],
    ['link', '.git/config', '--all'],
    ['.value', '.git/config'],
    ['..data', '.git'],
  ] as const) {
    const directory = await site.files({ '.env': 'secret', '.git/config': 'secret' });
    await symlink(target, join(directory, name));
    const { code, stderr } = await site.run(['apply', directory, root, ...options]);
    expect([code, stderr]).toEqual([2, expect.stringContaining(`${target}, which is skipped`)]);
  }
  expect(await site.client.exists(root)).toBeUndefined();

  const directory = await site.files({ '.env': 'wanted', '.value': 'top', 'volume/..2026_01_01/key': 'value' });
  await symlink('.env', join(directory, 'link'));
  await symlink('.value', join(directory, 'top'));
  await symlink('..2026_01_01/key', join(directory, 'volume/key'));
  await site.run(['apply', directory, root, '--all']);
  expect(await site.dump(root)).toMatchObject({ link: 'wanted', top: 'top', 'volume/key': 'value' });
});

test('after an interrupted `apply --base`, the error asks for a newer base zxid, since the old one conflicts with the partial writes', async () => {
  const root = await site.tree({ a: '1', ...numbered(600) });
  const words = ['apply', await site.files({ a: '2' }), root, '--prune', '--base'];
  const base = async (): Promise<string> => `0x${(await site.client.get(root)).zxid.toString(16)}`;
  const beforeCommit = (count: number, interrupt: () => void): unknown => count === 2 && interrupt();
  const { code, stderr } = await site.run([...words, await base()], { beforeCommit });
  expect([code, stderr]).toEqual([3, expect.stringContaining('run the command again with the new zxid')]);
  expect((await site.run([...words, await base()])).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, a: '2' });
});

test('`apply --prune` requires --force for an empty or unrelated directory, or at the root', async () => {
  const root = await site.tree({ a: '1' });
  const empty = await site.files({});
  for (const [directory, path] of [
    [empty, root],
    [await site.files({ 'README.md': '' }), root],
    [await site.files({ [`${root}/a`]: '1' }), '/'],
  ] as const)
    expect((await site.run(['apply', directory, path, '--prune'])).stderr).toContain('PRUNE_REFUSED');
  expect(await site.dump(root)).toEqual({ '.': null, a: '1' });
  await site.run(['apply', empty, root, '--prune', '--force']);
  expect(await site.dump(root)).toEqual({ '.': null });
});

test('`apply` neither prunes nor overwrites ephemeral znodes and their parents', async () => {
  const root = await site.tree({ a: '1', locks: null, 'locks/free': null, 'locks/held': null });
  await using session = await site.client.session();
  await session.create(`${root}/locks/held/me`, 'x', { mode: 'ephemeral' });
  expect((await site.run(['apply', await site.files({ a: '2' }), root, '--prune'])).code).toBe(0);
  const expected = { '.': null, a: '2', locks: null, 'locks/held': null, 'locks/held/me': 'x' };
  expect(await site.dump(root)).toEqual(expected);
  const refused = await site.run(['apply', await site.files({ a: '3', 'locks/held/me': 'y' }), root]);
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('EPHEMERAL_ZNODE')]);
  expect(await site.dump(root)).toEqual(expected);
});

test('a closed pipe never makes an unfinished `apply` or `cp` exit with 0', async () => {
  const withClosedPipe = async (...words: string[]): Promise<unknown> => {
    const { command, args, options } = startZkl.commandLine([...words, '--endpoints', site.endpoint]);
    const child = spawn(command, args, { ...options, stdio: ['ignore', 'pipe', 'ignore'] });
    child.stdout.destroy();
    return (await once(child, 'close'))[0];
  };
  const [directory, root] = [await site.files({ a: '1' }), site.newPath()];
  expect(await withClosedPipe('apply', directory, root, '--check')).toBe(4);
  expect(await withClosedPipe('apply', directory, root)).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, a: '1' });
  expect(await withClosedPipe('cp', await site.tree(numbered(1_100)), site.newPath(), '--json')).toBe(3);
});
