import { cp, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DoubleBarrier, LeaderElection, withLock } from '@zkl/client-sdk';
import { requests } from '@zkl/zookeeper/testing';
import { describe, expect, test } from 'vitest';
import { splitWords } from '../../../packages/cli/src/input/split-words.ts';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { openSession } from '../../zookeeper/harness.ts';
import { numbered, type Site, siteAt, startSite } from '../transfer/transfer-site.ts';
import { lastLines } from './last-lines.ts';

const SHORT = { limits: { historyChangesMax: 1_000 } };
const CONFIG = { '.': 'root', db: null, 'db/host': 'old' };

const hex = (zxid: bigint): string => `0x${zxid.toString(16)}`;
const now = async ({ client }: Site) => hex((await client.get('/')).zxid);
const printed = (output: string) => splitWords(/`zkl (undo [^`]+)`/.exec(output)![1]!).words.map(({ text }) => text);
const containing = (text: string): unknown => expect.stringContaining(text);

async function deleteOneByOne({ client }: Site, root: string, names: readonly string[]): Promise<void> {
  await Promise.all([...names.map((name) => `${root}/${name}`), root].map((path) => client.delete(path)));
}

/** Takes locks until the change history has nothing older. */
async function useLocks(site: Site, parent = '/locks'): Promise<void> {
  const { zxid } = await site.client.get('/');
  for (let round = 0; (await site.client.history('/')).rememberedAfter <= zxid; round++) {
    expect(round).toBeLessThan(100);
    await Promise.all(Object.keys(numbered(50)).map((name) => withLock(site.client, `${parent}/${name}`, () => 0)));
  }
}

test('the deletion of a TTL znode is listed, and is named with exit code 4', async () => {
  await using cleanup = new Cleanup();
  const site = await startSite(cleanup);
  const root = await site.tree({ b: 'old' });
  await site.client.create(`${root}/a`, 'old', { ttlMs: 600_000 });
  await Promise.all(['a', 'b'].map((name) => site.client.delete(`${root}/${name}`)));
  expect(await site.run(await lastLines(site, root))).toMatchObject({ code: 4, stderr: containing(`(${root}/a)`) });
});

describe('a deletion znode by znode', () => {
  test('is one line', async () => {
    await using cleanup = new Cleanup();
    const site = await startSite(cleanup);
    const root = await site.tree(numbered(30));
    const before = await site.dump(root);
    await deleteOneByOne(site, root, Object.keys(numbered(30)));
    expect(printed((await site.run(['history', `${root}/n00007`])).stderr)[1]).toBe(root);
    expect((await site.run(await lastLines(site, root))).code).toBe(0);
    expect(await site.dump(root)).toEqual(before);
  });

  test('whose start is forgotten ends with exit code 4', async () => {
    await using cleanup = new Cleanup();
    const site = await startSite(cleanup, SHORT);
    const root = await site.tree(numbered(1_200));
    await deleteOneByOne(site, root, Object.keys(numbered(1_200)));
    expect(await site.run(await lastLines(site, root))).toMatchObject({ code: 4, stderr: containing('begun before') });
  });
});

describe('after locks have filled the change history', () => {
  test('a deleted subtree returns with its containers and TTL znodes, and can be exported', async () => {
    await using cleanup = new Cleanup();
    const site = await startSite(cleanup, SHORT);
    const root = await site.tree(CONFIG);
    await site.client.create(`${root}/a-lease`, 'mine', { ttlMs: 600_000 });
    await site.client
      .transaction()
      .create(`${root}/c`, null, { mode: 'container' })
      .create(`${root}/c/x`, 'y')
      .commit();
    const [before, at] = [await site.dump(root), await now(site)];
    await site.client.deleteRecursive(root);
    await useLocks(site, `${root}/locks`);
    expect((await site.run(['export', root, '--at', at])).stdout).toContain('"old"');
    expect((await site.run(await lastLines(site, root))).code).toBe(0);
    expect(await site.dump(root)).toMatchObject(before);
  });

  test('a forgotten value of a TTL znode is named with exit code 4, but only in its subtree', async () => {
    await using cleanup = new Cleanup();
    const site = await startSite(cleanup, SHORT);
    const [root, other] = [await site.tree(CONFIG), await site.tree(CONFIG)];
    await site.client.create(`${root}/lease`, 'good', { ttlMs: 600_000 });
    const at = await now(site);
    await site.client.transaction().set(`${root}/lease`, 'bad').set(root, 'bad').set(other, 'bad').commit();
    await useLocks(site);
    expect(await site.run(['export', root, '--at', at])).toMatchObject({ code: 1, stderr: containing('TTL znodes') });
    expect(await site.run(['undo', root, '--at', at])).toMatchObject({ code: 4, stderr: containing('TTL znodes') });
    expect((await site.run(['undo', other, '--at', at])).code).toBe(0);
    expect(await site.dump(root)).toMatchObject(CONFIG);
  });

  test('a forgotten election, in the subtree or beside it, fails neither `export --at` nor `undo`', async () => {
    await using cleanup = new Cleanup();
    const site = await startSite(cleanup, SHORT);
    const root = await site.tree(CONFIG);
    const at = await now(site);
    await site.client.set(root, 'bad');
    await using session = await site.client.session();
    for (const path of ['/election', `${root}/election`]) await new LeaderElection(session, path).lead();
    await useLocks(site);
    expect(await site.run(['export', root, '--at', at])).toMatchObject({ code: 0, stdout: containing('"root"') });
    expect((await site.run(['undo', root, '--at', at])).code).toBe(0);
    expect(await site.dump(root)).toMatchObject(CONFIG);
  });

  test('neither a consumed item of a container returns, nor the round of a DoubleBarrier', async () => {
    await using cleanup = new Cleanup();
    const site = await startSite(cleanup, SHORT);
    const root = await site.tree({});
    await site.client.create(`${root}/queue`, null, { mode: 'container' });
    const { path } = await site.client.create(`${root}/queue/task-`, 'a', { sequential: true });
    await using session = await site.client.session();
    const barrier = new DoubleBarrier(session, `${root}/barrier`, 1);
    await barrier.enter();
    const at = await now(site);
    await barrier.leave();
    await site.client.delete(path);
    await site.client.delete(`${root}/queue`).catch(() => undefined);
    await site.client.deleteRecursive(`${root}/barrier/members`).catch(() => undefined);
    await useLocks(site);
    expect(await site.run(['undo', root, '--at', at])).toMatchObject({ code: 4, stderr: containing(path) });
    expect([await site.client.exists(path), await site.client.exists(`${root}/barrier/open`)]).toEqual([
      undefined,
      undefined,
    ]);
  });

  test('a znode is still not restored without its ACL', async () => {
    await using cleanup = new Cleanup();
    const site = await startSite(cleanup, { ...SHORT, zookeeper: { enabled: true } });
    const root = await site.tree({});
    const { client: zookeeper } = await openSession(cleanup, site.endpoint);
    await zookeeper.call(
      requests.create(`${root}/secret`, 's', { acl: [{ scheme: 'world', id: 'anyone', permissions: 1 }] }),
    );
    const at = await now(site);
    await site.client.deleteRecursive(root);
    await useLocks(site);
    expect(await site.run(['undo', root, '--at', at])).toMatchObject({ code: 1, stderr: containing('HAS_ACL') });
  });
});

test('`history -R` lists the changes of a subtree with their values, and how to undo them', async () => {
  await using cleanup = new Cleanup();
  const site = await startSite(cleanup);
  const root = await site.tree(CONFIG);
  const since = await now(site);
  for (const value of ['new', 'newer']) await site.client.set(`${root}/db/host`, value);
  await site.client.deleteRecursive(`${root}/db`);
  await site.client.set(root, 'last');
  expect((await site.run(['history', root, '-R', '--since', since, '--json'])).lines()).toMatchObject([
    ...['new', 'newer'].map((value) => ({ change: 'set', path: `${root}/db/host`, value })),
    ...['/db/host', '/db'].map((path) => ({ change: 'deleted', path: root + path })),
    { change: 'set', path: root, value: 'last' },
    { changes: 5, more: false },
  ]);
  const { stdout, stderr } = await site.run(['history', root, '-R', '--limit', '2', '--hide-values']);
  expect([stdout.includes('"last"'), stdout]).toEqual([false, containing('the last 2 of 8 changes')]);
  expect(stderr).toMatch(new RegExp(`2 deleted .* --at ${hex(BigInt(since) + 2n)}`));
  for (const words of [
    ['-R', '--consistency', 'local'],
    ['--since', since, '--at-least', since],
  ])
    expect(await site.run(['history', root, ...words])).toMatchObject({ code: 2, stderr: containing('do not work') });
});

async function restartable(cleanup: Cleanup) {
  const dataFolder = await temporaryDirectory(cleanup);
  let stop = async (): Promise<void> => undefined;
  const start = async (): Promise<Site> => {
    await stop();
    const running = cleanup.use(new Cleanup());
    stop = () => running[Symbol.asyncDispose]();
    const { server } = await startServer(running, { ...SHORT, dataFolder });
    return siteAt(running, `127.0.0.1:${server.address.port}`);
  };
  return { dataFolder, start };
}

test('a zxid that looks like a time of day is accepted only if that write exists', async () => {
  await using cleanup = new Cleanup();
  const { start } = await restartable(cleanup);
  let site = await start();
  await site.client.put('/app', 'old');
  for (let count = 0; count < 6; count++) await (await site.client.session()).close();
  const { zxid } = await site.client.get('/');
  const [epoch, counter] = [zxid >> 32n, zxid & 0xffn];
  site = await start();
  await site.client.set('/app', 'new');
  for (const command of [
    ['undo', '/app', '--at'],
    ['export', '/app', '--at'],
    ['history', '/app', '--since'],
  ])
    for (const text of [`${epoch}:59`, `0${epoch}:${counter}`])
      expect(await site.run([...command, text])).toMatchObject({ code: 2, stderr: containing('with its zone') });
  expect(await site.run(['undo', '/app', '--at', `${epoch}:${counter}`])).toMatchObject({
    code: 0,
    stderr: containing('not as a time'),
  });
  expect(await site.dump('/app')).toEqual({ '.': 'old' });
});

test('a copy of a data directory shows and restores what the servers have forgotten, and is not changed', async () => {
  await using cleanup = new Cleanup();
  const { start, dataFolder } = await restartable(cleanup);
  let site = await start();
  const root = await site.tree(numbered(1_200));
  const before = await site.dump(root);
  site = await start();
  await site.client.deleteRecursive(root);
  expect(await site.run(['undo', root, '--dry-run'])).toMatchObject({ code: 1, stderr: containing('data directory') });
  const from = join(site.directory, 'copy');
  await cp(dataFolder, from, { recursive: true, filter: (path) => !path.includes('lock') });
  const contents = async () =>
    Promise.all((await readdir(from)).map(async (name) => [name, await readFile(join(from, name), 'base64')]));
  const copied = await contents();
  const lines = (await site.run(['history', root, '-R', '--from', from, '--since', '1h ago', '--json'])).lines();
  const at = hex(BigInt(String(lines.find(({ change }) => change === 'deleted')!.at)) - 1n);
  expect(await site.run(['undo', root, '--from', from, '--at', '1:59999'])).toMatchObject({
    code: 1,
    stderr: containing('has no write'),
  });
  expect((await site.run(['undo', root, '--from', from, '--at', at])).code).toBe(0);
  expect(await site.dump(root)).toEqual(before);
  expect(await contents()).toEqual(copied);
});
