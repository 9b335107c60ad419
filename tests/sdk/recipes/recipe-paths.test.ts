import * as zkl from '@zkl/client-sdk';
import { Redlock } from '@zkl/redlock';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { Cluster } from '../../support/cluster.ts';

const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());

const work = () => undefined;
const client = cluster.client({ chroot: '/missing', logger: false });
const session = await client.session();

const USES: [call: string, use: (path: string) => unknown][] = [
  ['acquire', (path) => new zkl.Lock(session, path).acquire()],
  ['tryAcquire', (path) => new zkl.Lock(session, path).tryAcquire()],
  ['acquire', (path) => new zkl.ReadWriteLock(session, path).acquireRead()],
  ['acquire', (path) => new zkl.MultiLock(session, [path]).acquire()],
  ['acquire', (path) => new zkl.Semaphore(session, path, 1).acquire()],
  ['lead', (path) => new zkl.LeaderElection(session, path).lead()],
  ['leaderTerms', (path) => zkl.leaderTerms(client, path).next()],
  ['withLock', (path) => zkl.withLock(client, path, work)],
  ['withPartitions', (path) => zkl.withPartitions(client, path, 1, work)],
  ['runOnce', (path) => zkl.runOnce(client, 'a', 1, work, { keepMs: 86_400_000, path })],
  ['onlyOne', (path) => zkl.onlyOne(client, 'a', { quietMs: 1, path }, work)()],
  ['claim', (path) => zkl.claim(client, path, { keepMs: 1_000 })],
  ['enqueue', (path) => zkl.enqueue(client, path, '')],
  ['take', (path) => new zkl.Queue(session, path).take()],
  ['enter', (path) => new zkl.DoubleBarrier(session, path, 1).enter()],
  ['join', (path) => new zkl.Group(client, path).join(session, 'a')],
  [
    'PersistentEphemeral',
    async (path) => {
      await using znode = new zkl.PersistentEphemeral(client, path);
      await znode.ready;
    },
  ],
  [
    'schedule',
    async (path) => {
      await using job = zkl.schedule(client, 'a', { cron: '0 0 1 1 *', path }, work);
      await job.ready;
    },
  ],
];

describe.each(USES)('%s (%#)', (call, use) => {
  it('refuses a path that is too deep, before it looks for the ancestors', async () => {
    const exists = vi.spyOn(session, 'exists');
    await expect(async () => use('/a'.repeat(2_100))).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
    expect(exists).not.toHaveBeenCalled();
    exists.mockRestore();
  });

  it('names itself and a missing chroot', async () => {
    await expect(use('/a')).rejects.toThrow(
      new RegExp(`^NO_NODE: ${call} failed: There is no znode /missing, the root of this client.* Create it first.$`),
    );
  });
});

it('a transaction names a missing chroot, and its step', async () => {
  await expect(client.transaction().create('/a').commit()).rejects.toThrow(/no znode \/missing, .*step 1 of/);
});

it('redlock names its call and a missing chroot', async () => {
  const acquiring = new Redlock(client, { retryCount: 0 }).acquire(['a'], 1_000);
  await expect(acquiring).rejects.toThrow(/acquire failed: There is no znode \/missing/);
});

it('a lease names a missing chroot', async () => {
  await expect(zkl.acquireLease(client, '/a', { ttlMs: 1_000 })).rejects.toThrow(/no znode \/missing, the root/);
});
