import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { type Cluster, startCluster } from '../../support/cluster.ts';
import { numbered, type Site, siteAt } from './transfer-site.ts';

const cleanup = new Cleanup();
let cluster: Cluster;
let site: Site;
let killed: number[] = [];
beforeAll(async () => {
  cluster = await startCluster(cleanup, 3);
  site = await siteAt(cleanup, cluster.endpoints.join());
});
afterEach(async () => {
  const ids = killed;
  killed = [];
  expect(ids).not.toEqual([]);
  await cluster.serve(ids);
  await cluster.untilUp();
});
afterAll(() => cleanup[Symbol.asyncDispose]());

async function killLeader(): Promise<void> {
  const id = await cluster.untilLeader();
  killed.push(id);
  await cluster.kill([id]);
}

/** Kills the leader once the transaction has been sent, or once a server has applied it. */
function killDuring(transaction: number, moment: 'sent' | 'applied') {
  const applied = (): number => Math.max(...cluster.running.map((server) => server.status().applied.counter));
  return {
    async duringCommit(count: number): Promise<void> {
      if (count !== transaction) return;
      const before = applied();
      do await setImmediate();
      while (moment === 'applied' && applied() === before);
      await killLeader();
    },
  };
}

const NESTED = { a: 'a', 'a/x': '1', 'a/x/y': '2', b: 'b', 'b/x': '3', 'b/x/y': '4' };

test('`export` shows one zxid although the leader dies and both leaders accept writes', async () => {
  const root = await site.tree(NESTED);
  const expected = (await site.run(['export', root])).stdout;
  const change = async (): Promise<void> => {
    await site.client.set(`${root}/a/x/y`, 'before the failover');
    await killLeader();
    await site.client.transaction().deleteRecursive(`${root}/b`).create(`${root}/b`).create(`${root}/a/new`).commit();
  };
  let changed: Promise<void> | undefined;
  const beforeList = (count: number): unknown => count >= 2 && (changed ??= change());
  expect(await site.run(['export', root], { beforeList })).toMatchObject({ code: 0, stdout: expected });
});

test.each(['du', 'find'])('%s sees every znode although the leader dies', async (command) => {
  const root = await site.tree(NESTED);
  const words = [command, root, '--json'];
  const expected = (await site.run(words)).lines().slice(0, -1);
  const { code, lines } = await site.run(words, { beforeList: (count) => count === 2 && killLeader() });
  expect([code, lines().slice(0, -1)]).toEqual([0, expected]);
});

test.each([
  ['cp', 1, 'sent'],
  ['mv', 1, 'applied'],
  ['mv', 3, 'sent'],
  ['import', 2, 'applied'],
] as const)('%s finishes if the leader dies when transaction %i has been %s', async (command, count, moment) => {
  const [from, to] = [await site.tree(numbered(1_100)), site.newPath()];
  const file = join(site.directory, 'export.json');
  await site.run(['export', from, '--to-file', file]);
  const words = command === 'import' ? [command, to, '--from-file', file] : [command, from, to];
  expect(await site.run(words, killDuring(count, moment))).toMatchObject({ code: 0 });
  expect(await site.dump(to)).toEqual({ '.': null, ...numbered(1_100) });
  expect((await site.client.exists(from)) === undefined).toBe(command === 'mv');
});

test.each(['sent', 'applied'] as const)(
  'apply writes once, and reports no conflict with itself, if the leader dies when its transaction has been %s',
  async (moment) => {
    const [directory, root] = [await site.files({ a: '2', new: '2' }), await site.tree({ a: '1', old: '1' })];
    const { code, stdout } = await site.run(['apply', directory, root, '--prune'], killDuring(1, moment));
    expect([code, stdout]).toEqual([0, expect.stringContaining('1 created, 1 updated, 1 deleted')]);
    expect(await site.dump(root)).toEqual({ '.': null, a: '2', new: '2' });
    expect((await site.client.get(`${root}/a`)).stat.version).toBe(1);
  },
);

test('a mv that loses the quorum says how far it got, and can be repeated', async () => {
  const [from, to] = [await site.tree(numbered(1_100)), site.newPath()];
  const followers = cluster.ids.filter((id) => id !== cluster.leaderId);
  const first = await site.run(['mv', from, to], {
    async duringCommit(count, interrupt) {
      if (count !== 3) return;
      await setImmediate();
      killed = followers;
      await cluster.kill(followers);
      interrupt();
    },
  });
  expect([first.code, first.stderr]).toEqual([3, expect.stringMatching(/PARTIAL[^]*no longer exists/)]);
  await cluster.serve(followers);
  expect((await site.run(['mv', from, to])).code).toBe(0);
  expect([await site.dump(to), await site.client.exists(from)]).toEqual([{ '.': null, ...numbered(1_100) }, undefined]);
});
