import { acquireLease, releaseLease } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { Semaphore } from '@zkl/client-sdk/recipes/semaphore';
import { SEMAPHORE_ENTRY_DATA } from '@zkl/wire/internal';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster, type Cluster } from '../../support/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { zkl } from '../run-zkl.ts';

const cleanup = new Cleanup();
let cluster: Cluster;
beforeAll(async () => void (cluster = await startCluster(cleanup, 1)));
afterAll(() => cleanup[Symbol.asyncDispose]());

const run = (...words: string[]) => zkl([...words, '--endpoints', cluster.endpoints.join()]);
const open = (name: string, timeoutMs: number) =>
  cluster.client({ name, timeoutMs: PATIENCE_MS }).session({ timeoutMs });

test('`locks` shows who blocks a lock, with names escaped, and `sessions end` frees it', async () => {
  const [ann, bob] = [await open('ann\u001b[2J\u202e', 4_000), await open('bob', 120_000)];
  const id = `0x${ann.id.toString(16)}`;
  const held = await new Lock(ann, '/locks/a').acquire();
  await new Lock(bob, '/locks/b').acquire();
  void new Lock(ann, '/locks/b').acquire().catch(() => undefined);
  const next = new Lock(bob, '/locks/a').acquire();
  const inspector = new Inspector(cluster.client());
  await until(async () => (await inspector.listLocks('/', { contended: true })).locks.length === 2);

  const { stdout } = await run('locks', '/locks');
  expect(stdout).toMatch(
    new RegExp(
      `/locks/a .* holder .* ${id} .* ann\\\\u\\{1b\\}\\[2J\\\\u\\{202e\\} .* 127.0.0.1 .*\n.* waiter .* bob `,
    ),
  );
  expect(stdout).toContain('possible deadlock: the holders of /locks/a, /locks/b wait for each other');
  expect(stdout).toContain('`zkl sessions end ID --');
  expect((await run('locks', '--limit', '1', '--json')).json()).toMatchObject([
    { path: '/locks/a', holders: [{ session: id, token: String(held.token) }], waiters: [{ client: { name: 'bob' } }] },
    { locks: 1, more: true },
  ]);

  const shell = await zkl(['--endpoints', cluster.endpoints.join()], {
    stdin: `sessions\nsessions ${id}\nsessions end ${id}\n`,
  });
  expect(shell.stdout).toMatch(/ bob [^]*2 sessions\n[^]*\n\/locks\/a\/lock-0+\n[^]* has ended/);
  await next;
  expect(held.signal.aborted).toBe(true);

  const again = await run('sessions', 'end', id, '--json');
  expect([again.code, again.json()]).toMatchObject([1, [{ ok: false, error: { code: 'NO_SESSION' } }]]);
  expect((await run('sessions', 'bob')).code).toBe(2);
});

test('`locks` lists contended locks first, even from beyond its limit, but not with --json', async () => {
  await using ann = await open('ann', 120_000);
  await using bob = await open('bob', 120_000);
  for (const name of ['a', 'b', 'c', 'z']) await new Lock(ann, `/many/${name}`).acquire();
  void new Lock(bob, '/many/z').acquire().catch(() => undefined);
  await until(async () => (await ann.exists('/many/z'))?.numChildren === 2);
  const pathsOf = async (...flags: string[]) =>
    (await run('locks', '/many', ...flags)).stdout.match(/\/many\/\w(?!\/)/g);
  expect(await pathsOf()).toEqual(['/many/z', '/many/a', '/many/b', '/many/c']);
  expect(await pathsOf('--limit', '2')).toEqual(['/many/z', '/many/a']);
  expect(await pathsOf('--limit', '2', '--json')).toEqual(['/many/a', '/many/b']);
  expect((await run('locks', '/many', '--limit', '2')).stderr).toContain('stopped at 2 locks');
});

test('`locks` calls a lease a lease, and keeps its fields in JSON', async () => {
  const client = cluster.client();
  const held = await acquireLease(client, '/leased', { ttlMs: 120_000 });
  expect((await run('locks', '/leased')).stdout).toMatch(/ holder .* lease /);
  const { stdout } = await run('locks', '/leased', '--json');
  expect(stdout).toContain('"silent":false');
  expect(stdout).not.toContain('isLease');
  if (held.acquired) await releaseLease(client, held.lease);
});

test('`locks` shows a semaphore as one thing, with a stopped waiter', async () => {
  const path = '/partner';
  await using ann = await open('ann', 120_000);
  await using bob = await open('bob', 120_000);
  const permit = await new Semaphore(ann, path, 1).acquire();
  await bob.create(`${path}/queue/lock-`, SEMAPHORE_ENTRY_DATA, { mode: 'ephemeralSequential' });
  const listed = async () => (await run('locks', path, '--json')).json();
  const waiters = [{ mode: 'permit', client: { name: 'bob' } }];
  await expect.poll(listed).toMatchObject([{ path, holders: [{ client: { name: 'ann' } }], waiters }, { locks: 1 }]);

  await permit.release();
  await ann.delete(`${path}/permits`);
  expect(await listed()).toMatchObject([{ path, holders: [], holderCount: 0, waiters, waiterCount: 1 }, { locks: 1 }]);
  const { stdout } = await run('locks', path);
  expect(stdout).toMatch(new RegExp(`${path} .* waiter .* permit .* bob `));
  expect(stdout).toContain('a session with any number of calls; it queues again after each turn');
  expect(stdout).not.toMatch(/queue\b| holder |semaphore/);
  for (const target of [path, `${path}/queue`]) {
    const { code, stderr } = await run('rm', '-r', target);
    expect([code, stderr]).toEqual([1, expect.stringContaining(`the lock ${path} has a waiter`)]);
  }
});

test("the SDK marks the entry of a semaphore's waiter, and `locks` does not show that as its data", async () => {
  await using ann = await open('ann', 120_000);
  await using bob = await open('bob', 120_000);
  await new Semaphore(ann, '/marked', 1).acquire();
  void new Semaphore(bob, '/marked', 1).acquire().catch(() => undefined);
  const inspector = new Inspector(cluster.client());
  const waiter = await until(async () => (await inspector.listLocks('/marked')).locks[0]?.waiters[0]);
  expect(Buffer.from((await ann.get(waiter.path)).data!).toString()).toBe('semaphore 1 1');
  expect(waiter.data).toBeUndefined();
});

test('`locks` shows the limit and the backlog of a semaphore, and `put` changes that limit', async () => {
  await using ann = await open('ann', 120_000);
  await using bob = await open('bob', 120_000);
  const wait = (session: typeof ann, calls: number): void => {
    const semaphore = new Semaphore(session, '/model', { default: 20 });
    for (let call = 0; call < calls; call++) void semaphore.acquire().catch(() => undefined);
  };
  const inspector = new Inspector(cluster.client());
  const shown = async (limit: number): Promise<string> => {
    await until(async () => {
      const [lock] = (await inspector.listLocks('/model')).locks;
      return lock?.limit === limit && lock.waitingCalls === 300;
    });
    return (await run('locks', '/model', '--entries', '1')).stdout;
  };
  wait(ann, 30);
  await until(async () => (await ann.exists('/model/permits'))?.numChildren === 20);
  wait(bob, 290);
  expect(await shown(20)).toContain('\n/model: 20 of 20, about 300 waiting\n');
  const [listed] = (await run('locks', '/model', '--json')).json();
  expect(listed).toMatchObject({ holderCount: 20, limit: 20, waitingCalls: 300 });
  expect((await run('put', '/model', '0')).code).toBe(0);
  expect(await shown(0)).toContain('\n/model: 20 of 0 (paused), about 300 waiting\n');
});
