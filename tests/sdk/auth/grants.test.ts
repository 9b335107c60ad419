import type { Client, Session, ZklError } from '@zkl/client-sdk';
import { Barrier } from '@zkl/client-sdk/recipes/barrier';
import { claim } from '@zkl/client-sdk/recipes/claim';
import { Counter } from '@zkl/client-sdk/recipes/counter';
import { DoubleBarrier } from '@zkl/client-sdk/recipes/double-barrier';
import { fencedSet } from '@zkl/client-sdk/recipes/fencing';
import { Group } from '@zkl/client-sdk/recipes/group';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import { MultiLock } from '@zkl/client-sdk/recipes/multi-lock';
import { onlyOne } from '@zkl/client-sdk/recipes/only-one';
import { withPartitions } from '@zkl/client-sdk/recipes/partitions';
import { enqueue, Queue } from '@zkl/client-sdk/recipes/queue';
import { ReadWriteLock } from '@zkl/client-sdk/recipes/read-write-lock';
import { runOnce } from '@zkl/client-sdk/recipes/run-once';
import { Semaphore } from '@zkl/client-sdk/recipes/semaphore';
import { ServiceDirectory } from '@zkl/client-sdk/recipes/service-discovery';
import { withLock } from '@zkl/client-sdk/recipes/with-lock';
import { sample } from '@zkl/dev-tools/sample';
import { zklCoordinator } from '@zkl/node-cron';
import { Redlock } from '@zkl/redlock';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { WriteIdentity } from '../../../packages/client-sdk/src/engine/stream/writes/write-identity.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { until } from '../../support/until.ts';
import { CHANNELS, startGuardedCluster, TOKENS, type GuardedCluster } from '../guarded-cluster.ts';
import { failure } from '../support.ts';

const cleanup = new Cleanup();
let cluster: GuardedCluster;
beforeAll(async () => void (cluster = await startGuardedCluster(cleanup)), 60_000);
afterEach(async () => {
  vi.restoreAllMocks();
  await cluster.setRights({});
});
afterAll(() => cleanup[Symbol.asyncDispose]());

/**
 * Records the client ids sent from now on. Each id can occupy a row in the servers' table for
 * deduplicating writes.
 */
function sentIds(): () => string[] {
  const { mock } = vi.spyOn(WriteIdentity.prototype, 'writeId');
  return () => [...new Set(mock.results.map(({ value }) => (value as { clientId: string }).clientId))];
}

const endOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'applied',
    (error: unknown) => `${(error as ZklError).code} ${(error as ZklError).outcome}`,
  );

describe('writes that the policy forbids', () => {
  it.each(CHANNELS)(
    '1,000 forbidden writes do not disturb the session or the order of the allowed writes between them, over %s',
    { tags: 'slow' },
    async (channel) => {
      await using client = cluster.client(channel);
      // Let the client discover the members first: a later move to the leader would suspend the
      // session.
      await client.cluster.statusAll({ timeoutMs: 30_000 });
      await using session = await client.session({ timeoutMs: 60_000 });
      // A forbidden write is also harmless as the first write of a client id.
      const [first, { path }] = await Promise.all([
        endOf(session.delete('/team')),
        session.create('/team/app/n-', null, { mode: 'ephemeralSequential' }),
      ]);
      const [ends, states, ids] = [new Set([first]), new Set<string>(), sentIds()];
      session.onState((state) => void states.add(state));
      const forbidden = async (): Promise<unknown> => ends.add(await endOf(session.set('/team', 'x')));
      for (let version = 0; version < 10; version++) await forbidden().then(() => session.set(path, 'x', { version }));
      const together = Array.from({ length: 990 }, async (_, n) => {
        const [, , read] = await Promise.all([
          forbidden(),
          session.set(path, 'x', { version: 10 + n }),
          session.get(path),
        ]);
        expect(read.stat.version).toBeGreaterThan(10 + n);
      });
      await Promise.all(together);
      expect([...ends]).toEqual(['NO_AUTH rejected']);
      expect(ids()).toHaveLength(1);
      expect([...states]).not.toContain('suspended');
    },
  );

  it('a write whose grant is revoked before its retry has an unknown outcome, and the next write is applied once', async () => {
    await cluster.setRights({ paths: ['/team'] });
    await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
    await using client = cluster.client('frames', { endpoints: [proxy.address], discover: false });
    await client.create('/team/app/once');
    proxy.muted = true;
    const doubtful = endOf(client.create('/team/doubtful'));
    const sentBefore = client.set('/team/app/once', 'x');
    await until(async () => (await cluster.ops.get('/team/app/once')).stat.version === 1);
    await cluster.setRights({});
    proxy.cut();
    await Promise.all([sentBefore, client.set('/team/app/once', 'x')]);
    expect(await doubtful).toBe('NO_AUTH unknown');
    expect((await client.set('/team/app/once', 'x')).stat.version).toBe(3);
  });
});

it.each(CHANNELS.slice(0, sample(1, Infinity)))(
  'the audit log records changes and refusals over %s, without data, tokens or client ids',
  async (channel) => {
    const [ids, name] = [sentIds(), `audited-${CHANNELS.indexOf(channel)}`];
    await using client = cluster.client(channel);
    await using stranger = cluster.client(channel, { credentials: { token: 'a-wrong-one' } });
    await client.create(`/team/app/${name}`, 'private data');
    await Promise.all([failure(client.create(`/${name}`, 'private data')), failure(stranger.get('/team'))]);
    const lines = cluster.log.events('audit');
    const who = { caller: 'app', by: 'token', from: '127.0.0.1', method: 'Create' };
    expect(lines.filter(({ path }) => String(path).endsWith(name))).toMatchObject([
      { ...who, code: 'OK', zxid: expect.any(String) as string },
      { ...who, code: 'NO_AUTH', count: 1 },
    ]);
    expect(lines.map(({ code }) => code)).toContain('CREDENTIALS_REFUSED');
    const all = JSON.stringify(cluster.log.lines);
    expect(['private data', 'a-wrong-one', TOKENS.app, ...ids()].filter((secret) => all.includes(secret))).toEqual([]);
  },
);

const release = (held: AsyncDisposable): PromiseLike<void> => held[Symbol.asyncDispose]();

const RECIPES: Record<string, (path: string, session: Session, client: Client) => Promise<unknown>> = {
  lock: (path, _, client) => Promise.all([1, 2, 3].map(() => withLock(client, path, () => undefined))),
  multiLock: (path, session) => new MultiLock(session, [`${path}/a/b`, `${path}/c`]).acquire().then(release),
  readWriteLock: (path, session) => new ReadWriteLock(session, path).acquireWrite().then(release),
  semaphore: (path, session) => new Semaphore(session, path, 2).acquire().then(release),
  election: (path, session) => new LeaderElection(session, path).lead().then(release),
  counter: (path, session) => new Counter(session, path).add(),
  claim: (path, session) => claim(session, path, { keepMs: 3_600_000 }),
  fencing: (path, session) => session.create(path).then(() => fencedSet(session, path, 'x', 1n)),
  onlyOne: (path, session) => onlyOne(session, 'job', { path, quietMs: 1000 }, () => undefined)(),
  runOnce: (path, session) => runOnce(session, 'job', 1, () => undefined, { keepMs: 86_400_000, path }),
  nodeCron: async (path, _, client) => zklCoordinator(client, { path }).shouldRun('job:1', 1000),
  redlock: (_path, _, client) => new Redlock([client]).using(['job'], 30_000, () => Promise.resolve()),
  health: (_path, _, client) => client.exists('/'),
  barrier: async (path, session) => {
    const barrier = new Barrier(session, path);
    await barrier.raise();
    await Promise.all([barrier.wait(), barrier.lift()]);
  },
  doubleBarrier: async (path, session) => {
    const barrier = new DoubleBarrier(session, path, 1);
    await barrier.enter();
    await barrier.leave();
  },
  group: async (path, session) => {
    const group = new Group(session, path);
    await group.join(session, 'a');
    await group.follow().then(release);
  },
  partitions: (path, _, client) => {
    const stop = new AbortController();
    return withPartitions(client, path, 2, () => stop.abort(), { signal: stop.signal });
  },
  queue: async (path, session) => {
    const [item] = await Promise.all([new Queue(session, path).take(), enqueue(session, path, 'x')]);
    await item.acknowledge();
  },
  discovery: async (path, _, client) => {
    const services = new ServiceDirectory(client, path);
    await using own = services.announce('mail', 'a', {});
    await own.ready;
    await services.follow('mail').then(release);
  },
};

it.each(Object.entries(RECIPES))(
  'the %s recipe needs only read and write permission at its own path',
  { tags: 'slow' },
  async (name, use) => {
    const path = name === 'redlock' ? '/redlock' : `/team/${name}`;
    await cluster.setRights({ paths: [path] });
    await using client = cluster.client('frames');
    await using session = await client.session();
    expect(await endOf(use(path, session, client))).toBe('applied');
  },
);

it("a semaphore's stored limit can be reserved for operators", { tags: 'slow' }, async () => {
  const path = '/team/limit';
  await cluster.ops.put(path, '2');
  await cluster.setRights({ paths: [`${path}/queue`, `${path}/permits`], readOnly: [path] });
  await using client = cluster.client('frames');
  await using session = await client.session();
  const semaphore = new Semaphore(session, path, { default: 5 });
  await using _ = await semaphore.acquire();
  const waiting = semaphore.acquire({ weight: 2 });
  expect(await endOf(client.put(path, '3'))).toBe('NO_AUTH rejected');
  await cluster.ops.put(path, '3');
  await waiting.then(release);
});

it('a recipe reports a missing parent znode that lies above the granted path', { tags: 'slow' }, async () => {
  await cluster.setRights({ paths: ['/teams/shop'] });
  await using client = cluster.client('frames');
  const calls = [
    withLock(client, '/teams/shop/lock', () => undefined),
    claim(client, '/teams/shop/job', { keepMs: 3_600_000 }),
  ];
  for (const { message } of await Promise.all(calls.map(failure))) {
    expect(message).toMatch(/^NO_AUTH.* \/teams, which is missing.*admin/);
  }
});
