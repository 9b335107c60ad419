/** `undo` beside services that keep writing. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient } from '@zkl/client-sdk';
import { requests } from '@zkl/zookeeper/testing';
import { afterAll, expect, test } from 'vitest';
import { splitWords } from '../../../packages/cli/src/input/split-words.ts';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { PATIENCE_MS } from '../../support/until.ts';
import { openSession } from '../../zookeeper/harness.ts';
import { numbered, siteAt } from '../transfer/transfer-site.ts';
import { lastLines } from './last-lines.ts';

const HISTORY_CHANGES = 1_000;
const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());
const dataFolder = await temporaryDirectory(cleanup);
const options = { dataFolder, limits: { historyChangesMax: HISTORY_CHANGES }, zookeeper: { enabled: true } };
const site = await siteAt(cleanup, `127.0.0.1:${(await startServer(cleanup, options)).server.address.port}`);
const newClient = () => cleanup.use(createClient({ endpoints: [site.endpoint], timeoutMs: PATIENCE_MS }));
const [script, colleague, service] = [newClient(), newClient(), newClient()];

const printed = (output: string) =>
  splitWords(/`(?:zkl )?(undo [^`]+)`/.exec(output)![1]!).words.map(({ text }) => text);
const containing = (text: string): unknown => expect.stringContaining(text);
const KEYS = { a: 'old', b: 'old', c: 'old', status: '0' };

/** A wrong transaction, a good write by a colleague, and heartbeats. */
async function mistake(beats = 5) {
  const root = await site.tree(KEYS);
  let count = 0;
  const beat = () => service.set(`${root}/status`, String(++count));
  const { zxid } = await script.transaction().set(`${root}/a`, 'wrong').delete(`${root}/b`).commit();
  await colleague.set(`${root}/c`, 'good');
  await Promise.all(Array.from({ length: beats }, beat));
  const expectReverted = async () =>
    expect(await site.dump(root)).toEqual({ '.': null, ...KEYS, c: 'good', status: String(count) });
  return { root, at: `0x${(zxid - 1n).toString(16)}`, beat, expectReverted };
}

/** The options in the line of the list that shows the mistake. */
function listed(output: string): string[] {
  const [, at, client] = /1 set, 1 deleted .* --at (\S+) .* --by (\S+)/.exec(output) ?? expect.fail(output);
  return ['--at', at!, '--by', client!];
}

test('--by takes back a mistake behind a busy counter, and can be repeated', { tags: 'slow' }, async () => {
  const { root, beat, expectReverted } = await mistake(200);
  const words = listed((await site.run(['undo', root, '--dry-run'])).stderr);
  expect(listed((await site.run(['history', root, '-R', '--limit', '3'])).stderr)).toEqual(words);
  for (const command of [
    ['history', root, '-R'],
    ['undo', root, '--dry-run'],
  ])
    expect((await site.run([...command, '--json'])).lines().at(-1)!['lastChanges']).toContainEqual(
      expect.objectContaining({ at: words[1], authors: [words[3]], writes: 1, set: 1, deleted: 1 }),
    );
  const ask = async () => (await beat(), 'y');
  expect((await site.run(['undo', root, ...words], { ask, beforeCommit: beat })).code).toBe(0);
  await expectReverted();
  expect(await site.run(['undo', root, ...words])).toMatchObject({ code: 0, stdout: containing('up to date') });
});

test('`history -R` has a column for the client only on a terminal', async () => {
  const { root } = await mistake(0);
  const columns = async (isTerminal: boolean) => {
    const { stdout } = await site.run(['history', root, '-R', '--limit', '1'], { isTerminal });
    return stdout.split('\n')[0]!.split(/ +/).slice(3);
  };
  const change = ['-', 'set', `${root}/c`, '"good"'];
  expect(await columns(false)).toEqual(change);
  expect(await columns(true)).toEqual(['client', containing('0x'), ...change]);
});

test('the command that reverses --by leaves the other clients alone too', async () => {
  const { root, beat } = await mistake();
  const { stderr } = await site.run(['undo', root, ...listed((await site.run(['history', root, '-R'])).stderr)]);
  await beat();
  expect((await site.run(printed(stderr))).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, a: 'wrong', c: 'good', status: '6' });
});

test('the command that reverses --by leaves a write that came between its read and its write', async () => {
  const { root, beat } = await mistake();
  const words = ['undo', root, ...listed((await site.run(['history', root, '-R'])).stderr)];
  const { stderr } = await site.run(words, { beforeCommit: beat });
  expect((await site.run(printed(stderr))).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, a: 'wrong', c: 'good', status: '6' });
});

/** Answers the two questions of a bare `undo`. */
function choosing(lines: string) {
  const answers = [lines, 'y'];
  return () => Promise.resolve(answers.shift()!);
}
/** The number of the line that shows the mistake. */
async function lineOfMistake(root: string): Promise<number> {
  return Number(/(\d+) +\S+Z +- +1 set, 1 deleted/.exec((await site.run(['undo', root])).stderr)![1]);
}

test('a bare `undo` takes back the chosen line alone, while a service writes', async () => {
  const { root, beat, expectReverted } = await mistake();
  const ask = choosing(String(await lineOfMistake(root)));
  expect((await site.run(['undo', root], { ask, beforeCommit: beat })).code).toBe(0);
  await expectReverted();
});

test.each(['', 'y', '0', '99', '3-2'])(
  'a bare `undo` has no default, and the answer "%s" writes nothing',
  async (lines) => {
    const { root } = await mistake();
    const before = await site.dump(root);
    expect((await site.run(['undo', root], { ask: choosing(lines) })).stderr).toContain('CANCELLED');
    expect((await site.run(['undo', root])).code).toBe(2);
    expect((await site.run(['undo', root, '--dry-run', '--json'])).lines()).toMatchObject([
      { at: null, complete: false },
    ]);
    expect(await site.dump(root)).toEqual(before);
  },
);

test('a shell loop has a line for each command, and exactly the chosen ones go back', async () => {
  const root = await site.tree({ a: 'old', b: 'old', c: 'old', status: '0' });
  for (const key of ['a', 'b', 'c']) await site.run(['set', `${root}/${key}`, 'wrong']);
  const beforeCommit = () => service.set(`${root}/status`, 'alive');
  const { stderr } = await site.run(['undo', root]);
  const first = Number(/(\d+) +\S+Z +- +1 set \(\S+\/a\)/.exec(stderr)![1]);
  expect((await site.run(['undo', root], { ask: choosing(`${first} - ${first + 1}`), beforeCommit })).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, a: 'old', b: 'old', c: 'wrong', status: 'alive' });
});

test('--to needs --at, and a range with a write', async () => {
  const { root, at } = await mistake();
  expect(await site.run(['undo', root, '--to', at])).toMatchObject({ code: 2, stderr: containing('--to requires') });
  expect((await site.run(['undo', root, '--at', at, '--to', at])).stderr).toContain('NO_CHANGE');
});

test('a later write of the same client stays, also between two chosen lines', async () => {
  const { root } = await mistake(0);
  await script.set(`${root}/status`, 'good');
  await script.delete(`${root}/c`);
  const first = await lineOfMistake(root);
  const refused = await site.run(['undo', root], { ask: choosing(`${first},${first + 3}`) });
  expect([refused.code, refused.stderr]).toEqual([2, containing('lies between')]);
  expect((await site.run(['undo', root], { ask: choosing(`${first}`) })).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, a: 'old', b: 'old', status: 'good' });
});

test('the chosen line finishes an `undo --at` that a heartbeat has stopped after its writes', async () => {
  const root = await site.tree({ ...numbered(5), status: '0' });
  const before = await site.dump(root);
  await site.run(['apply', await site.files({ status: '0' }), root, '--prune']);
  const words = await lastLines(site, root);
  const beat = () => service.set(`${root}/status`, 'alive');
  expect((await site.run(words.slice(0, 4), { beforeCommit: beat })).code).toBe(3);
  expect((await site.run(words, { beforeCommit: beat })).code).toBe(0);
  expect(await site.dump(root)).toEqual({ ...before, status: 'alive' });
});

test('a znode that another client has written since stays, and is named with exit code 4', async () => {
  const { root } = await mistake();
  await colleague.set(`${root}/a`, 'corrected');
  const words = listed((await site.run(['history', root, '-R'])).stderr);
  const { code, lines } = await site.run(['undo', root, ...words, '--json']);
  expect([code, lines().at(-1)]).toMatchObject([4, { complete: false, notRestored: [`${root}/a`] }]);
  expect(await site.dump(root)).toMatchObject({ a: 'corrected', b: 'old' });
});

test('a wrong --by is refused, and nothing is changed', async () => {
  const { root, at } = await mistake();
  const before = await site.dump(root);
  for (const [code, text, ...words] of [
    [2, '--by requires --at', '--by', '0x1'],
    [2, '--by needs a client', '--at', at, '--by', 'anna'],
    [2, '--by needs a client', '--at', at, '--by', '0x0'],
    [1, 'NO_CHANGE', '--at', at, '--by', '0x1'],
  ] as const)
    expect(await site.run(['undo', root, ...words])).toMatchObject({ code, stderr: containing(text) });
  expect(await site.dump(root)).toEqual(before);
});

test(
  'a copy of a data directory has the same authors, and serves --by while no change is missing',
  { tags: ['slow', 'posix'] },
  async () => {
    const { root, expectReverted } = await mistake();
    const words = listed((await site.run(['history', root, '-R'])).stderr);
    const copy = async (name: string): Promise<string[]> => {
      await cp(dataFolder, join(site.directory, name), { recursive: true, filter: (path) => !path.includes('lock') });
      return ['--from', join(site.directory, name)];
    };
    const early = await copy('early');
    for (const _ of [1, 2]) {
      const evicting = site.client.transaction();
      for (let count = 0; count <= HISTORY_CHANGES; count++) evicting.set('/', null);
      await evicting.commit();
    }
    const late = await copy('late');
    expect(listed((await site.run(['history', root, '-R', ...late])).stderr)).toEqual(words);
    expect((await site.run(['history', root, '-R', ...late, '--json'])).lines()).toContainEqual(
      expect.objectContaining({ change: 'deleted', author: words[3] }),
    );
    for (const from of [[], early])
      expect(await site.run(['undo', root, ...words, ...from])).toMatchObject({
        code: 1,
        stderr: containing('HISTORY_GONE'),
      });
    expect((await site.run(['undo', root, ...words, ...late], { ask: () => Promise.resolve('y') })).code).toBe(0);
    await expectReverted();
  },
);

test('a deleted key that a service has created again is a conflict, unless that write is chosen too', async () => {
  for (const isChosen of [false, true]) {
    const root = await site.tree(KEYS);
    await script.deleteRecursive(root);
    const words = await lastLines(site, root);
    await service.put(`${root}/a`, 'default');
    expect((await site.run(isChosen ? await lastLines(site, root, 2) : words)).code).toBe(isChosen ? 0 : 4);
    expect(await site.dump(root)).toEqual({ '.': null, ...KEYS, a: isChosen ? 'old' : 'default' });
  }
});

test("the empty parents that ZooKeeper's clients create again are no conflict", async () => {
  const root = await site.tree({ a: 'old', members: null });
  const [cleaner, member] = [await openSession(cleanup, site.endpoint), await openSession(cleanup, site.endpoint)];
  for (const path of [`${root}/a`, `${root}/members`, root]) await cleaner.client.call(requests.delete(path));
  const words = await lastLines(site, root);
  for (const path of [root, `${root}/members`]) await member.client.call(requests.create(path, ''));
  expect((await site.run(words)).code).toBe(0);
  expect(await site.dump(root)).toMatchObject({ a: 'old' });
});
