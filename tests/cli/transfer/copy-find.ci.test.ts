import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { numbered, type Site, startSite } from './transfer-site.ts';

const cleanup = new Cleanup();
let site: Site;
beforeAll(async () => void (site = await startSite(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

const CONTENTS = { '.': 'top', a: '', 'a/b': null, c: '3' };

test('`cp` and `mv` create missing parents, and a small `mv` is one transaction', async () => {
  const [from, copy, moved] = [await site.tree(CONTENTS), `${site.newPath()}/x/y`, site.newPath()];
  expect((await site.run(['cp', from, copy])).stdout).toContain(`copied 4 znodes from ${from} to ${copy}`);
  expect((await site.run(['cp', from, copy])).stdout).toContain('no changes: 4 znodes up to date');
  expect((await site.run(['mv', from, moved, '--json'])).lines()).toMatchObject([
    { created: 4, deleted: 4, transactions: 1 },
  ]);
  expect([await site.dump(copy), await site.dump(moved), await site.client.exists(from)]).toEqual([
    CONTENTS,
    CONTENTS,
    undefined,
  ]);
});

test('`cp` and `mv` refuse overlapping paths, a missing source and an occupied destination', async () => {
  const [from, other, differing] = [
    await site.tree({ a: '1' }),
    await site.tree({ z: '' }),
    await site.tree({ a: '2' }),
  ];
  for (const command of ['cp', 'mv']) {
    for (const paths of [
      [from, from],
      [from, `${from}/in`],
      [`${from}/a`, from],
      ['/', '/x'],
    ])
      expect((await site.run([command, ...paths, '--overwrite'])).code).toBe(2);
    expect((await site.run([command, '/missing', '/x'])).stderr).toContain('NO_NODE');
    for (const to of [other, differing]) expect((await site.run([command, from, to])).stderr).toContain('NODE_EXISTS');
  }
  await site.run(['cp', from, differing, '--overwrite']);
  await site.run(['mv', from, other, '--overwrite']);
  expect([await site.dump(differing), await site.dump(other)]).toEqual([
    { '.': null, a: '1' },
    { '.': null, a: '1', z: '' },
  ]);
});

test('`cp` and `mv` do not mistake an existing parent for the copy of an empty znode', async () => {
  const root = await site.tree({ job: null, done: null, 'done/other': null });
  for (const command of ['cp', 'mv']) {
    const { code, stderr } = await site.run([command, `${root}/job`, `${root}/done`]);
    expect([code, stderr]).toEqual([1, expect.stringContaining(`name the new path: ${root}/done/job`)]);
  }
  expect((await site.run(['mv', `${root}/job`, `${root}/done/other`])).stderr).toContain('NODE_EXISTS');
  expect(await site.client.exists(`${root}/job`)).toBeDefined();
});

test('a large mv keeps the originals if another client deletes the copy', async () => {
  const [from, to] = [await site.tree(numbered(1_022)), site.newPath()];
  const beforeCommit = (count: number): unknown => count === 2 && site.client.deleteRecursive(to);
  expect((await site.run(['mv', from, to], { beforeCommit })).code).toBe(3);
  expect(await site.dump(from)).toEqual({ '.': null, ...numbered(1_022) });
});

test('mv refuses to lose an ephemeral znode or a quota', async () => {
  const [from, to] = [await site.tree({ a: '1' }), site.newPath()];
  const session = await site.client.session();
  await session.create(`${from}/me`, null, { mode: 'ephemeral' });
  await session.setQuota(from, { countHard: 9 });
  expect((await site.run(['mv', from, to])).stderr).toContain('EPHEMERAL_ZNODE');
  await session.close();
  expect((await site.run(['mv', from, to])).stderr).toContain('HAS_QUOTA');
  expect(await site.client.exists(to)).toBeUndefined();
  expect((await site.run(['mv', from, to, '--drop-quotas'])).code).toBe(0);
});

test.each([
  ['a set', (root: string) => site.client.set(`${root}/n01099`, 'late'), { n01099: 'late' }],
  ['a create', (root: string) => site.client.create(`${root}/n01099/new`, 'late'), { 'n01099/new': 'late' }],
])('a large mv does not lose %s that arrives after the copy', async (_, write, written) => {
  const [from, to] = [await site.tree(numbered(1_100)), site.newPath()];
  const first = await site.run(['mv', from, to], { beforeCommit: (count) => count === 3 && write(from) });
  expect([first.code, first.stderr]).toEqual([3, expect.stringContaining(`CHANGED  ${from}/n01099`)]);
  expect((await site.run(['mv', from, to, '--overwrite'])).code).toBe(0);
  expect(await site.dump(to)).toEqual({ '.': null, ...numbered(1_100), ...written });
  expect(await site.client.exists(from)).toBeUndefined();
});

test.each([2, 3])('`mv` can be repeated after it was interrupted before transaction %i', async (stop) => {
  const [from, to] = [await site.tree(numbered(1_100)), site.newPath()];
  expect(
    (await site.run(['mv', from, to], { beforeCommit: (count, interrupt) => count === stop && interrupt() })).code,
  ).toBe(3);
  expect((await site.run(['mv', from, to])).code).toBe(0);
  expect([await site.dump(to), await site.client.exists(from)]).toEqual([{ '.': null, ...numbered(1_100) }, undefined]);
});

test('`du` sums the sizes of subtrees, largest first', async () => {
  const root = await site.tree({ a: 'x', 'a/b': 'x'.repeat(2_000), 'a/b/c': 'x', 'a-b': 'xx', z: null, 'z/y': null });
  const rows = async (...options: string[]) => (await site.run(['du', root, '--json', ...options])).lines();
  expect(await rows()).toMatchObject([
    { path: root, znodes: 7, dataBytes: 2_004 },
    { path: `${root}/a`, znodes: 3, dataBytes: 2_002, memoryBytes: 2_002 + 3 * 151 },
    { path: `${root}/z`, znodes: 2, dataBytes: 0 },
    { path: `${root}/a-b`, znodes: 1, dataBytes: 2 },
    { more: 0 },
  ]);
  expect(await rows('--depth', '2', '--top', '2')).toMatchObject([
    { path: root },
    { znodes: 3 },
    { path: `${root}/a/b` },
    { more: 3 },
  ]);
  expect((await site.run(['du', root])).stdout).toContain(`   2.4 KiB     2.0 KiB           3  ${root}/a\n`);
});

test('find lists the znodes that meet all conditions, in order', async () => {
  const root = await site.tree({
    'a.json': 'needle',
    b: 'x'.repeat(1_025),
    'b/(1).json': '',
    'b/xjson': 'a needle',
    'c\u202e': null,
  });
  await using session = await site.client.session();
  await session.create(`${root}/me`, null, { mode: 'ephemeral' });
  const find = async (...options: string[]): Promise<string> =>
    (await site.run(['find', root, ...options])).stdout.replaceAll(root, '').replaceAll('\n', ' ');
  expect(await find()).toBe(' /a.json /b /b/(1).json /b/xjson /c\\u{202e} /me ');
  expect(await find('--name', '*.json')).toBe('/a.json /b/(1).json ');
  expect(await find('--name', '([0-9])?*')).toBe('/b/(1).json ');
  expect(await find('--value', 'needle', '--name', '[!a]*')).toBe('/b/xjson ');
  expect(await find('--larger-than', '1k')).toBe('/b ');
  expect(await find('--ephemeral')).toBe('/me ');
  expect(await find('--older-than', '1d')).toBe('');
  expect(await site.run(['find', '/missing'])).toMatchObject({ code: 1, stdout: '' });
});
