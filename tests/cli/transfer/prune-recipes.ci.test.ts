/** `--prune` keeps what recipes and adapters have written, and nothing else. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as zkl from '@zkl/client-sdk';
import { LAYOUTS } from '@zkl/client-sdk/internal/tools';
import { OnlyOne } from '@zkl/nestjs';
import { zklCoordinator } from '@zkl/node-cron';
import { Redlock } from '@zkl/redlock';
import { afterAll, describe, expect, test } from 'vitest';
import { Random } from '../../robustness/workload/random.ts';
import { startNest } from '../../sdk/contract/nest.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { startSite } from './transfer-site.ts';
import { USES } from '../undo/recipe-uses.ts';

const HOUR_MS = 3_600_000;
const cleanup = new Cleanup();
const site = await startSite(cleanup, { timing: { emptyContainerMs: 600_000 } });
const { client } = site;
afterAll(() => cleanup[Symbol.asyncDispose]());

const emptyDirectory = await site.files({});
const saved = async (text: string) => join(await site.files({ 'export.json': text }), 'export.json');
const emptyExport = await saved('{"format": "zkl-export/1", "znodes": [{"path": ".", "value": null}]}');
const now = async () => (await client.get('/')).zxid;
const connect = (chroot: string) =>
  cleanup.use(zkl.createClient({ endpoints: [site.endpoint], chroot, timeoutMs: PATIENCE_MS }));

/** The last line of the JSON output. */
async function resultOf(...words: string[]) {
  const { code, stdout, lines } = await site.run([...words, '--json']);
  expect(code, stdout).toBe(0);
  return lines().at(-1) as { deleted: number; updated: number; kept: { recipe: string; count: number }[] };
}

/** Prunes with an empty input, which must delete only one ordinary znode. Counts the kept ones. */
async function pruneAll(root: string, words = ['apply', emptyDirectory, root]) {
  await client.create(`${root}/unused`, 'x');
  const result = await resultOf(...words, '--prune', '--force', '--max-delete', '1');
  expect(result).toMatchObject({ deleted: 1, updated: 0 });
  return Object.fromEntries(result.kept.map(({ recipe, count }) => [recipe, count]));
}

// A new recipe must have a row in `USES`, and fails here if it stores what its layout lacks.
test.for(Object.entries(USES).filter(([name]) => LAYOUTS[name as keyof typeof USES] !== 'plain'))(
  '%s loses no znode, and still works',
  async ([, start]) => {
    const root = await site.tree({});
    await using session = await client.session();
    const use = start({ client, session, random: new Random(1), path: `${root}/recipe` });
    for (let step = 0; step < 6; step++) await use.step(step);
    await pruneAll(root);
    await use.check({ from: 0, isComplete: true });
  },
);

test("a semaphore's stored limit is applied, pruned and undone as a value, while calls hold and wait", async () => {
  const root = await site.tree({});
  await using session = await client.session();
  const semaphore = new zkl.Semaphore(session, `${root}/model`, { default: 1 });
  const held = [await semaphore.acquire()];
  const waiting = semaphore.acquire();
  await resultOf('apply', await site.files({ model: '2\n' }), root, '--prune', '--force');
  held.push(await waiting);
  const raised = await now();
  await client.put(`${root}/model`, '0');
  await held.pop()!.release();
  const paused = semaphore.acquire();
  await resultOf('undo', root, '--at', `0x${raised.toString(16)}`);
  held.push(await paused);
  await resultOf('apply', emptyDirectory, root, '--prune', '--force');
  expect(held.map(({ signal }) => signal.aborted)).toEqual([false, false]);
  expect((await client.exists(`${root}/model/permits`))?.numChildren).toBe(2);
});

const ADAPTERS: Record<string, (root: string) => Promise<void>> = {
  async redlock(root) {
    const acquire = (name: string) => new Redlock([connect(root)], { retryCount: 0 }).acquire([name], HOUR_MS);
    const names = ['payout', 'long'.repeat(2_000)];
    const locks = await Promise.all(names.map(acquire));
    expect(await pruneAll(root)).toEqual({ redlock: 2 });
    expect(await pruneAll(root, ['import', root, '--from-file', emptyExport])).toEqual({ redlock: 2 });
    for (const name of names) await expect(acquire(name)).rejects.toMatchObject({ name: 'ExecutionError' });
    for (const lock of locks) await lock.release();
    expect(await pruneAll(root)).toEqual({ parent: 1 });
    await resultOf('apply', emptyDirectory, root, '--prune', '--check');
  },
  async 'node-cron'(root) {
    const shouldRun = () => zklCoordinator(connect(root)).shouldRun('backup:2027-01-01T03:00:00.000Z', 1_000);
    expect(await shouldRun()).toBe(true);
    expect(await pruneAll(root)).toEqual({ claim: 1 });
    expect(await shouldRun()).toBe(false);
  },
  async nestjs(root) {
    const start = () => startNest(connect(root), OnlyOne('report', { quietMs: HOUR_MS }), () => 'ran');
    await using first = await start();
    await using second = await start();
    expect(await first.call()).toBe('ran');
    expect(await pruneAll(root)).toEqual({ claim: 1 });
    expect(await second.call()).toBeUndefined();
  },
};

test.for(Object.entries(ADAPTERS))('the adapter %s still works', async ([, check]) => check(await site.tree({})));

test('each adapter is tested here', () => {
  const packages = new URL('../../../packages/', import.meta.url);
  const adapters = readdirSync(packages).filter((name) => {
    const text = readFileSync(new URL(`${name}/package.json`, packages), 'utf8');
    const manifest = JSON.parse(text) as { peerDependencies?: Record<string, string> };
    return manifest.peerDependencies?.['@zkl/client-sdk'] !== undefined;
  });
  expect(Object.keys(ADAPTERS).sort()).toEqual(adapters.sort());
});

describe('a recipe that is in use keeps', () => {
  test('the start of a round of a double barrier, and the assignment of partitions', async () => {
    const root = await site.tree({});
    await using session = await client.session();
    const barrier = new zkl.DoubleBarrier(session, `${root}/round`, 1);
    await barrier.enter();
    const stop = new AbortController();
    let owned: AbortSignal | undefined;
    const work = ({ signal }: { signal: AbortSignal }) =>
      new Promise<void>((resolve) => (owned = signal).addEventListener('abort', () => resolve()));
    const options = { signal: stop.signal, rebalanceDelayMs: 0 };
    const working = zkl.withPartitions(client, `${root}/work`, 1, work, options);
    await until('the partition', () => owned !== undefined);
    expect(await pruneAll(root)).toEqual({ 'double-barrier': 1, partitions: 1 });
    expect(owned!.aborted).toBe(false);
    stop.abort();
    await Promise.all([working, barrier.leave()]);
  });

  test('the pauses of a job and its request to run', async () => {
    const root = await site.tree({});
    const job = zkl.schedule(client, 'job', { cron: '0 0 29 2 *', path: root }, () => undefined);
    await job.ready;
    await job.close();
    const schedules = new zkl.Schedules(client, root);
    for (const command of ['pause', 'resume', 'pause', 'runNow'] as const) await schedules[command]('job');
    expect(await pruneAll(root)).toEqual({ schedule: 6 });
  });

  test('its value, if the input has a directory without one', async () => {
    const root = await site.tree({ '.': 'top', cleared: 'x', a: '1' });
    await using session = await client.session();
    await using _term = await new zkl.LeaderElection(session, `${root}/leader`).lead();
    await zkl.fencedSet(client, root, 'fenced', await now());
    const before = await site.dump(root);
    await resultOf('apply', await site.files({ a: '1', cleared: null, leader: null }), root, '--prune');
    expect(await site.dump(root)).toEqual({ ...before, cleared: null });
  });
});

test('ordinary znodes are pruned beside and below those of recipes, and the rest is reported', async () => {
  const root = await site.tree({ a: '1', old: 'parent', 'old/last': '7', 'old/last/note': 'x', 'old/other': 'x' });
  await zkl.fencedSet(client, `${root}/old/last`, '8', 5n);
  await client.create(`${root}/full`, null, { mode: 'container' });
  await client.create(`${root}/full/setting`, 'x');
  await client.create(`${root}/never-used`, null, { mode: 'container' });
  for (let count = 0; count < 4; count++) await zkl.enqueue(client, `${root}/mails`, 'hello');
  await zkl.withLock(client, `${root}/z-lock`, () => undefined);
  const words = ['apply', await site.files({ a: '1' }), root, '--prune'];
  const item = `${root}/mails/items/item-000000000`;
  const notes = [
    `Kept 4 znodes (${item}0, ${item}1, ${item}2, ...) of queue.`,
    `Kept 2 znodes (${root}/old/last/token, ${root}/old/last) of fencing.`,
    `Kept 1 znode (${root}/z-lock) that locks and other recipes use as parents.`,
    "--prune keeps what looks like a recipe's state. If a znode is your own, delete it with `rm -r`.",
    `Not pruned: 3 znodes (${root}/mails/items, ${root}/mails, ${root}/old), being ephemeral, hidden, excluded, or a parent of a kept one.`,
  ];
  expect(await resultOf(...words, '--dry-run')).toMatchObject({
    deleted: 5,
    notes,
    kept: [{ recipe: 'queue', count: 4, paths: [0, 1, 2, 3].map((n) => item + n) }, { count: 2 }, { count: 1 }],
  });
  const { stderr } = await site.run(words);
  for (const note of notes) expect(stderr).toContain(note);
  expect(await site.dump(`${root}/old`)).toEqual({ '.': 'parent', last: '8', 'last/token': '5' });
  expect((await site.run(['rm', '-r', `${root}/old`, `${root}/mails`])).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, a: '1', 'z-lock': null });
});

test('configuration that resembles a recipe is pruned', async () => {
  const root = await site.tree({
    ...{ a: '1', api: 'cleared', 'api/token': '1', db: null, 'db/token': '123456', web: null, 'web/token': 'abc' },
    ...{ redlock: null, 'redlock/retries': '3', items: null, 'items/item-1': 'x', paused: 'true' },
  });
  await using session = await client.session();
  await session.create(`${root}/token`, '1', { mode: 'ephemeral' });
  await client.set(root, 'cleared');
  const result = await resultOf('apply', await site.files({ a: '1', 'api/token': '2', new: '3' }), root, '--prune');
  expect(result.kept).toEqual([]);
  const rest = { api: null, 'api/token': '2', new: '3', token: '1' };
  expect(await site.dump(root)).toEqual({ '.': null, a: '1', ...rest });
});

test('an import keeps later tokens, items, pauses and jobs, also while no client works on them', async () => {
  const root = await site.tree({ last: '0' });
  await zkl.enqueue(client, `${root}/mails`, 'first');
  const schedules = new zkl.Schedules(client, root);
  const plan = async (name: string) => {
    await using job = zkl.schedule(client, name, { cron: '0 0 29 2 *', path: root }, () => undefined);
    await job.ready;
    await until('the plan', async () => (await schedules.get(name))?.nextAt !== undefined);
  };
  await plan('job');
  const words = ['import', root, '--from-file', await saved((await site.run(['export', root])).stdout), '--prune'];
  await zkl.enqueue(client, `${root}/mails`, 'second');
  await plan('later');
  await zkl.fencedGet(client, `${root}/last`, await now());
  await schedules.pause('job');
  const { deleted, kept } = await resultOf(...words);
  expect(deleted).toBe(0);
  expect(Object.fromEntries(kept.map(({ recipe, count }) => [recipe, count]))).toEqual({
    queue: 1,
    fencing: 1,
    schedule: 4,
  });
});

test('`export | import --prune` makes a copy equal again', async () => {
  const [live, copy] = [await site.tree({ last: '0', db: null, 'db/token': '123456' }), site.newPath()];
  const follow = async () => {
    const { stdout } = await site.run(['export', live]);
    await resultOf('import', copy, '--from-file', await saved(stdout), '--prune');
    // An export has the counter of a job's runners only while an instance is leaving.
    const withoutCounters = (text: string) => text.replaceAll(/, "sequence": \d+/g, '');
    expect(withoutCounters((await site.run(['export', copy])).stdout)).toBe(withoutCounters(stdout));
  };
  const schedules = new zkl.Schedules(client, live);
  const start = (name: string) => zkl.schedule(client, name, { cron: '0 0 29 2 *', path: live }, () => undefined);
  for (const name of ['report', 'removed']) {
    await using job = start(name);
    await job.ready;
  }
  await schedules.pause('report');
  for (const mail of ['a', 'b', 'c']) await zkl.enqueue(client, `${live}/mails`, mail);
  await zkl.fencedSet(client, `${live}/last`, '1', await now());
  await follow();

  await client.delete(`${live}/mails/items/item-0000000000`);
  await schedules.resume('report');
  await client.deleteRecursive(`${live}/removed`);
  await client.delete(`${live}/db/token`);
  await zkl.fencedSet(client, `${live}/last`, '2', await now());
  await follow();

  // The servers delete the containers of a queue that has become empty.
  await client.deleteRecursive(`${live}/mails`);
  await schedules.runNow('report');
  {
    await using _job = start('report');
    await until('the run', async () => (await client.get(`${live}/report`)).text().includes('succeeded'));
  }
  await follow();
});

test('an export that overwrites a value that was fenced since says so', async () => {
  const root = await site.tree({ last: '0' });
  const words = ['import', root, '--from-file', await saved((await site.run(['export', root])).stdout), '--prune'];
  await zkl.fencedSet(client, `${root}/last`, '1', await now());
  expect((await site.run(words)).stderr).toContain(`overwrites 1 znode (${root}/last) of recipes`);
});

test('an export that brings back a consumed item says so, unless the subtree is new', async () => {
  const root = await site.tree({ a: '1' });
  await zkl.enqueue(client, `${root}/mails`, 'first');
  const words = ['--from-file', await saved((await site.run(['export', root])).stdout), '--prune'];
  const item = `${root}/mails/items/item-0000000000`;
  await client.transaction().delete(item).delete(`${root}/a`).commit();
  expect((await site.run(['import', root, ...words])).stderr).toContain(`creates 1 znode (${item}) of recipes`);
  expect(await resultOf('import', `${root}/copy`, ...words)).toMatchObject({ notes: [] });
});

test.for([
  ['fences', (path: string) => zkl.fencedGet(client, path, 2n ** 32n + 1n)],
  ['enqueues below', (path: string) => zkl.enqueue(client, path, 'x')],
  ['claims below', (path: string) => zkl.claim(client, `${path}/key`, { keepMs: 3_600_000 })],
] as const)('nothing is written if a recipe %s a znode that is about to be pruned', async ([, act]) => {
  const root = await site.tree({ a: '1', old: '1' });
  const words = ['apply', await site.files({ a: '2' }), root, '--prune'];
  const { code, stderr } = await site.run(words, { beforeCommit: () => act(`${root}/old`) });
  expect([code, stderr]).toEqual([1, expect.stringContaining(`CHANGED  ${root}/old has a new child`)]);
  const before = await site.dump(root);
  expect(await resultOf(...words)).toMatchObject({ deleted: 0 });
  expect(await site.dump(root)).toEqual({ ...before, a: '2' });
});

test('what recipes create and delete after --base, or just before the commit, is no conflict', async () => {
  const root = await site.tree({ a: '1', reused: 'x' });
  const work = async (key: string) => {
    await zkl.claim(client, `${root}/claims/${key}`, { keepMs: 3_600_000 });
    await zkl.enqueue(client, `${root}/${key}`, 'x');
    await zkl.withLock(client, `${root}/${key}-lock`, () => undefined);
  };
  await client.delete(`${root}/reused`);
  await zkl.claim(client, `${root}/reused`, { keepMs: 3_600_000 });
  await work('first');
  const base = String(await now());
  for (const path of ['claims/first', 'first-lock', 'reused']) await client.delete(`${root}/${path}`);
  await client.transaction().create(`${root}/reused`).delete(`${root}/reused`).commit();
  await work('second');
  const words = ['apply', await site.files({ a: '2' }), root, '--prune', '--base', base];
  expect(await site.run(words, { beforeCommit: () => work('third') })).toMatchObject({ code: 0 });
  expect(await site.dump(root)).toMatchObject({ a: '2', 'claims/second': null, 'claims/third': null });
});

test('an ordinary znode that was deleted after --base is still a conflict', async () => {
  const root = await site.tree({ a: '1' });
  await zkl.claim(client, `${root}/old`, { keepMs: 3_600_000 });
  const { zxid } = await client.transaction().delete(`${root}/old`).create(`${root}/old`).commit();
  await client.delete(`${root}/old`);
  const words = ['apply', await site.files({ a: '2' }), root, '--prune', '--base', String(zxid)];
  expect((await site.run(words)).stderr).toContain(`CHANGED  ${root}/old was deleted`);
});

test('a znode that has lost its children is pruned, unless a recipe uses it as a parent', async () => {
  const root = await site.tree({ emptied: null, redlock: 'a setting' });
  for (const name of ['emptied', 'redlock'])
    await client.transaction().create(`${root}/${name}/child`).delete(`${root}/${name}/child`).commit();
  expect(await resultOf('apply', emptyDirectory, root, '--prune', '--force')).toMatchObject({ deleted: 2, kept: [] });
});

test('the result counts all znodes of a recipe, and lists the first 1,000', async () => {
  const root = await site.tree({ items: null });
  // More than are examined in one turn of the event loop.
  for (let batch = 0; batch < 5; batch++) {
    const filling = client.transaction();
    for (let count = 0; count < 1_000; count++) filling.create(`${root}/items/item-`, 'x', { sequential: true });
    await filling.commit();
  }
  const { kept } = await resultOf('apply', emptyDirectory, root, '--prune');
  expect(kept).toMatchObject([{ count: 5_000, paths: { length: 1_000 } }]);
});

test('a directory has no kinds of znodes that could differ', async () => {
  const root = await site.tree({});
  await client.create(`${root}/lease`, null, { ttlMs: HOUR_MS });
  await client.create(`${root}/container`, 'x', { mode: 'container' });
  const directory = await site.files({ 'lease/child': 'x', container: 'x' });
  expect(await resultOf('apply', directory, root, '--prune')).toMatchObject({ notes: [] });
});
