/** An `undo` of several transactions keeps what it has yet to restore in a file for `import`. */
import { copyFileSync, readdirSync } from 'node:fs';
import { copyFile, readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { enqueue, fencedSet, Queue, ZklError } from '@zkl/client-sdk';
import { afterAll, afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { storeJob } from '../../support/stored-job.ts';
import { type Hooks, numbered, startSite } from '../transfer/transfer-site.ts';

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());
const site = await startSite(cleanup);
const { client } = site;

let temporary: string;
beforeEach(async () => void vi.stubEnv('TMPDIR', (temporary = await site.files({}))));
afterEach(() => void vi.unstubAllEnvs());

const now = async () => (await client.get('/')).zxid;
const rescueFile = async () => join(temporary, (await readdir(temporary))[0]!);
const importFrom = async (root: string, file: string) =>
  expect(await site.run(['import', root, '--no-strict', '--from-file', file])).toMatchObject({ code: 0 });
const failure = (code: ZklError['code'], outcome: ZklError['outcome']) =>
  new ZklError({ code, outcome, message: 'Injected' });

/** Runs `undo` as if the server took only half of its writes at once. Hooks count the halves. */
function undoInHalves(root: string, at: bigint, hooks: Hooks = {}) {
  return site.run(['undo', root, '--at', String(at)], {
    ...hooks,
    beforeCommit(count, interrupt) {
      if (count === 1) throw failure('MESSAGE_TOO_LARGE', 'rejected');
      return hooks.beforeCommit?.(count - 1, interrupt);
    },
    duringCommit: (count, interrupt) => hooks.duringCommit?.(count - 1, interrupt),
  });
}
const STOP_AT_SECOND_HALF: Hooks = { beforeCommit: (half, interrupt) => half === 2 && interrupt() };

test.for([
  { missing: 'no ancestor', below: '' },
  { missing: 'two ancestors', below: '/eu/app' },
  { missing: 'more ancestors than one transaction creates', below: '/a'.repeat(12) },
])('the file finishes an interrupted undo of a subtree that lacks $missing', async ({ below }) => {
  const top = site.newPath();
  const root = top + below;
  for (const [name, value] of Object.entries(numbered(8))) await client.put(`${root}/${name}`, value);
  const [before, at] = [await site.dump(root), await now()];
  await client.deleteRecursive(top);
  const stopped = await undoInHalves(root, at, STOP_AT_SECOND_HALF);
  expect(stopped).toMatchObject({ code: 3, stderr: expect.stringContaining(await rescueFile()) as unknown });
  await importFrom(root, await rescueFile());
  expect(await site.dump(root)).toEqual(before);
});

test('the file has the remaining values, and neither the restored ones nor those to delete', async () => {
  const root = await site.tree({ a: 'old', b: 'same', c: 'old', d: 'old' });
  const at = await now();
  const mistake = client.transaction().create(`${root}/e`, 'wrong');
  for (const name of ['a', 'c', 'd']) mistake.set(`${root}/${name}`, 'wrong');
  await mistake.commit();
  await undoInHalves(root, at, STOP_AT_SECOND_HALF);
  for (const name of ['a', 'b', 'c', 'e']) await client.set(`${root}/${name}`, 'later');
  await importFrom(root, await rescueFile());
  expect(await site.dump(root)).toEqual({ '.': null, a: 'later', b: 'later', c: 'later', d: 'old', e: 'later' });
});

test('the file lacks a restored root by the time that the failure is printed', async () => {
  const [root, at] = [await site.tree({ '.': 'old', a: 'old' }), await now()];
  await client.transaction().set(root, 'wrong').set(`${root}/a`, 'wrong').commit();
  const copy = join(site.directory, 'printed.json');
  const onOutput = (text: string) =>
    text.includes('PARTIAL') &&
    copyFileSync(
      join(
        temporary,
        readdirSync(temporary).find((name) => /^zkl-undo-\w+\.json$/.test(name))!,
      ),
      copy,
    );
  await undoInHalves(root, at, { ...STOP_AT_SECOND_HALF, onOutput });
  await client.set(root, 'later');
  await importFrom(root, copy);
  expect(await site.dump(root)).toEqual({ '.': 'later', a: 'old' });
});

test.for([
  ['duringCommit', 'was applied'],
  ['beforeCommit', 'was not applied'],
] as const)('an item returns once if a transaction fails in %s, and so %s', async ([hook]) => {
  const root = await site.tree(numbered(8));
  await enqueue(client, `${root}/a`, 'item');
  const at = await now();
  await client.deleteRecursive(root);
  const lose = () => Promise.reject(failure('TIMEOUT', 'unknown'));
  expect((await undoInHalves(root, at, { [hook]: lose })).code).toBe(3);
  await using session = await client.session();
  if (hook === 'duringCommit') await (await new Queue(session, `${root}/a`).take()).acknowledge();
  await importFrom(root, await rescueFile());
  const values = await site.dump(root);
  expect(values).toMatchObject(numbered(8));
  expect(Object.values(values).includes('item')).toBe(hook === 'beforeCommit');
});

test('the file lacks an applied item that follows 1,024 unchanged znodes', async () => {
  const root = await site.tree({});
  const filling = client.transaction();
  for (const name of Object.keys(numbered(1_024))) filling.create(`${root}/${name}`);
  await filling.commit();
  await Promise.all(Object.keys(numbered(8)).map((name) => client.put(`${root}/z/${name}`, 'old')));
  await enqueue(client, `${root}/z/0`, 'item');
  const at = await now();
  await client.deleteRecursive(`${root}/z`);
  await undoInHalves(root, at, { duringCommit: () => Promise.reject(failure('TIMEOUT', 'unknown')) });
  const [item] = (await client.listChildren(`${root}/z/0/items`)).children;
  expect(await readFile(await rescueFile(), 'utf8')).not.toContain(item!.name);
});

test("the file of a killed undo lowers no token, and does not rewind a job's record", async () => {
  const root = await site.tree({ schedules: null, x: '0' });
  const [job, killed] = [`${root}/schedules/report`, join(site.directory, 'killed.json')];
  await storeJob(client, job, { plannedAt: 1 });
  await fencedSet(client, `${root}/x`, '1', await now());
  const at = await now();
  await client.deleteRecursive(root);
  await undoInHalves(root, at, { beforeCommit: async (half) => half === 1 && copyFile(await rescueFile(), killed) });
  const [stale, record] = [await now(), (await client.get(job)).text().replace('"plannedAt":1', '"plannedAt":2')];
  await client.set(job, record);
  await fencedSet(client, `${root}/x`, '2', await now());
  await importFrom(root, killed);
  expect((await client.get(job)).text()).toBe(record);
  await expect(fencedSet(client, `${root}/x`, 'stale', stale)).rejects.toMatchObject({ code: 'BAD_VERSION' });
});

async function deletedTree(): Promise<[string, bigint]> {
  const [root, at] = [await site.tree(numbered(4)), await now()];
  await client.deleteRecursive(root);
  return [root, at];
}

test('only its owner may read the file', { tags: 'posix' }, async () => {
  await undoInHalves(...(await deletedTree()), STOP_AT_SECOND_HALF);
  expect((await stat(await rescueFile())).mode & 0o777).toBe(0o600);
});

test('no file stays if everything or nothing was written', async () => {
  expect((await undoInHalves(...(await deletedTree()))).code).toBe(0);
  const [root, at] = await deletedTree();
  expect((await undoInHalves(root, at, { beforeCommit: () => client.create(root) })).code).toBe(1);
  expect(await readdir(temporary)).toEqual([]);
});

test('no file stays after a single transaction with an unknown outcome', async () => {
  const [root, at] = await deletedTree();
  const beforeCommit = () => Promise.reject(failure('TIMEOUT', 'unknown'));
  expect((await site.run(['undo', root, '--at', String(at)], { beforeCommit })).code).toBe(3);
  expect(await readdir(temporary)).toEqual([]);
});

test('nothing is written if the file cannot be saved', { tags: 'posix' }, async () => {
  const [root, at] = await deletedTree();
  vi.stubEnv('TMPDIR', join(temporary, 'missing'));
  const stderr: unknown = expect.stringContaining('TEMPORARY_FILE');
  expect(await undoInHalves(root, at)).toMatchObject({ code: 1, stderr });
  expect(await client.exists(root)).toBeUndefined();
});
