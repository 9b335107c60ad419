// `apply` and `mv` read before they write, and must not lose another client's write in between.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { type Site, startSite } from './transfer-site.ts';

const cleanup = new Cleanup();
let site: Site;
beforeAll(async () => void (site = await startSite(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

const CONTENTS = { '.': 'top', a: '', 'a/b': null, c: '3' };

test.each([
  ['a', 'was set', (path: string) => site.client.set(path, 'theirs')],
  ['a', 'was deleted after', (path: string) => site.client.delete(path)],
  [
    'a',
    'was deleted and created again',
    (path: string) => site.client.transaction().delete(path).create(path, '1').commit(),
  ],
  ['new', 'was created', (path: string) => site.client.create(path, 'theirs')],
  ['old', 'was set', (path: string) => site.client.set(path, 'theirs')],
  ['old', 'has a new child', (path: string) => site.client.create(`${path}/theirs`)],
])(
  '`apply` writes nothing if %s %s after the diff, in the same run or since --base',
  { tags: 'slow' },
  async (name, what, change) => {
    const directory = await site.files({ a: '2', b: '2', new: '2' });
    for (const isOneRun of [true, false]) {
      const root = await site.tree({ a: '1', b: '1', old: '1' });
      const words = ['apply', directory, root, '--prune'];
      const base = ['--base', String((await site.run([...words, '--dry-run', '--json'])).lines().at(-1)?.zxid)];
      let theirs: unknown;
      const act = async (): Promise<void> => {
        await change(`${root}/${name}`);
        theirs = await site.dump(root);
      };
      if (!isOneRun) await act();
      const { code, stderr } = await (isOneRun
        ? site.run(words, { beforeCommit: act })
        : site.run([...words, ...base]));
      expect([code, stderr]).toEqual([1, expect.stringContaining(`CHANGED  ${root}/${name} ${what}`)]);
      expect(await site.dump(root)).toEqual(theirs);
    }
  },
);

test.each([
  ['was set', (path: string) => site.client.set(path, 'theirs'), { c: 'theirs' }],
  ['has a new child', (path: string) => site.client.create(`${path}/new`, 'theirs'), { 'c/new': 'theirs' }],
])('`mv` moves nothing if a znode %s after it was read', async (what, change, written) => {
  const [from, to] = [await site.tree(CONTENTS), site.newPath()];
  const { code, stderr } = await site.run(['mv', from, to], { beforeCommit: () => change(`${from}/c`) });
  expect([code, stderr]).toEqual([1, expect.stringContaining(`CHANGED  ${from}/c ${what}`)]);
  expect(await site.dump(from)).toEqual({ ...CONTENTS, ...written });
  expect(await site.client.exists(to)).toBeUndefined();
});

test('two moves in opposite directions do not delete both copies', async () => {
  const [a, b] = [await site.tree(CONTENTS), await site.tree(CONTENTS)];
  const { code, stderr } = await site.run(['mv', a, b], { beforeCommit: () => site.run(['mv', b, a]) });
  expect([code, stderr]).toEqual([1, expect.stringContaining(`CHANGED  ${b}/a/b, the copy of ${a}/a/b, was deleted`)]);
  expect(await site.dump(a)).toEqual(CONTENTS);
});
