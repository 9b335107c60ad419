import { setTimeout as delay } from 'node:timers/promises';
import { createClient, type Client, type SessionState } from '@zkl/client-sdk';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { failure } from '../support.ts';

let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  cluster = await Cluster.start(3);
  client = createClient({ endpoints: cluster.endpoints });
  await client.create('/s');
});

afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

describe('a session', () => {
  it('closing a session deletes all of its ephemeral znodes immediately, at one zxid', async () => {
    const session = await client.session({ timeoutMs: 5_000 });
    await until(() => session.state === 'connected');
    expect(session.timeoutMs).toBe(5_000);
    const { stat } = await session.create('/s/e', 'x', { mode: 'ephemeral' });
    expect(stat.ephemeralOwner).toBe(session.id);
    const { path } = await session.create('/s/q-', null, { mode: 'ephemeral', sequential: true });
    expect(path).toMatch(/^\/s\/q-\d{10}$/);
    const watch = client.watch('/s', { scope: 'subtree' });
    await watch.ready();
    const { signal } = session;
    await session.close();
    expect(session.state).toBe('closed');
    expect(signal.aborted).toBe(true);
    expect(await client.exists('/s/e')).toBeUndefined();
    for await (const step of watch.steps()) {
      if (step.kind !== 'events') continue;
      expect(step.events.map((event) => [event.type, event.path])).toEqual([
        ['deleted', '/s/e'],
        ['deleted', path],
      ]);
      break;
    }
    expect(await failure(session.create('/s/late'))).toMatchObject({ code: 'SESSION_EXPIRED', outcome: 'rejected' });
  });

  it('a session reports its states in order', async () => {
    const states: SessionState[] = [];
    const session = await client.session();
    const reading = (async () => {
      for await (const state of session.states()) states.push(state);
    })();
    await until(() => states.includes('connected'));
    await session.close();
    await reading;
    expect(states.at(-1)).toBe('closed');
    expect(states.filter((state) => state === 'closed')).toHaveLength(1);
  });

  it.concurrent(
    'a session stays alive while its client runs, even if the application makes no calls',
    { tags: 'slow' },
    async () => {
      await using session = await client.session({ timeoutMs: 2_000 });
      await session.create('/s/long', null, { mode: 'ephemeral' });
      // The application makes no call for more than two timeouts.
      await delay(2.25 * session.timeoutMs);
      expect(session.state).toBe('connected');
      expect(await client.exists('/s/long')).toBeDefined();
    },
  );

  it.concurrent('a session expires on the client before it expires on the servers', { tags: 'slow' }, async () => {
    const leader = cluster.endpoints[(await cluster.untilLeader()) - 1]!;
    const proxy = await TcpProxy.start(leader);
    await using cutOff = createClient({ endpoints: [proxy.address], discover: false });
    const session = await cutOff.session({ timeoutMs: 2_000 });
    await session.create('/s/cut', null, { mode: 'ephemeral' });
    const seen: SessionState[] = [];
    session.onState((state) => seen.push(state));
    let goneAt = 0;
    let abortedAt = 0;
    session.signal.addEventListener('abort', () => (abortedAt = performance.now()));
    const watch = client.watch('/s/cut', { scope: 'node' });
    await watch.ready();
    await proxy[Symbol.asyncDispose]();
    for await (const event of watch) {
      if (event.type !== 'deleted') continue;
      goneAt = performance.now();
      break;
    }
    expect(abortedAt).toBeGreaterThan(0);
    expect(abortedAt).toBeLessThanOrEqual(goneAt);
    expect(seen).toEqual(['suspended', 'expired']);
    expect(session.signal.reason).toMatchObject({ code: 'SESSION_EXPIRED' });
  });

  it('a client without a session cannot create ephemeral znodes', async () => {
    expect(await failure(client.create('/s/x', null, { mode: 'ephemeral' }))).toMatchObject({ code: 'BAD_ARGUMENTS' });
  });
});

it(
  'a session and its ephemeral znodes survive the death of its server and of the leader',
  { tags: 'slow' },
  async () => {
    await using own = await Cluster.start(3);
    await using holder = createClient({ endpoints: own.endpoints });
    await using session = await holder.session({ timeoutMs: 8_000 });
    await session.create('/kept', 'x', { mode: 'ephemeral' });
    await own.kill([await own.untilLeader()]);
    await session.set('/kept', 'y', { timeoutMs: 15_000 });
    expect((await session.get('/kept')).stat.ephemeralOwner).toBe(session.id);
    await until(() => session.state === 'connected');
    expect(session.signal.aborted).toBe(false);
  },
);

describe('client calls', () => {
  it('a client creates, counts, limits and deletes a subtree', async () => {
    await client.create('/tree', null, { mode: 'container' });
    expect((await client.create('/tree/a', 'x', { ifAbsent: true })).created).toBe(true);
    expect(await client.create('/tree/a', 'y', { ifAbsent: true })).toMatchObject({ created: false, path: '/tree/a' });
    await client.create('/tree/a/b', null, { ttlMs: 1_000_000 });
    expect((await client.count('/tree')).count).toBe(2);
    await client.setQuota('/tree', { countHard: 4 });
    expect(await client.quota('/tree')).toMatchObject({ quota: { countHard: 4 }, count: 3 });
    await client.create('/tree/c');
    expect(await failure(client.create('/tree/d'))).toMatchObject({ code: 'QUOTA_EXCEEDED' });
    await client.setQuota('/tree', null);
    expect(await client.deleteRecursive('/tree')).toMatchObject({ deleted: 4 });
    expect(await client.exists('/tree')).toBeUndefined();
  });

  it('a transaction applies all of its operations or none', async () => {
    await client.create('/txn', '1');
    const done = await client
      .transaction()
      .check('/txn', 0)
      .create('/txn/a', 'x')
      .create('/txn/a/b')
      .set('/txn', '2')
      .get('/txn')
      .commit();
    expect(done).toMatchObject({ committed: true, branch: 'then' });
    expect(done.results.map(({ kind }) => kind)).toEqual(['ok', 'created', 'created', 'set', 'got']);
    expect((await client.get('/txn/a/b')).stat.czxid).toBe(done.zxid);
    const failed = client.transaction().set('/txn', '3').create('/txn/a').delete('/txn/none');
    expect(await failure(failed.commit())).toMatchObject({ code: 'NODE_EXISTS', path: '/txn/a', outcome: 'rejected' });
    expect((await client.get('/txn')).text()).toBe('2');
    const branch = await client
      .transaction()
      .when('/txn', { version: ['<', 1] })
      .delete('/txn')
      .otherwise()
      .exists('/txn/none')
      .deleteRecursive('/txn')
      .run();
    expect(branch).toMatchObject({ branch: 'else', committed: true, results: [{ kind: 'existed' }, { deleted: 3 }] });
  });

  it('commit() rejects a false comparison, unless the transaction has an otherwise', async () => {
    const { stat } = await client.put('/shop/stock', '10');
    await using shop = cluster.client({ chroot: '/shop' });
    const selling = () => shop.transaction().when('/stock', { mzxid: stat.mzxid }).set('/stock', '9');
    expect(await selling().commit()).toMatchObject({ branch: 'then' });
    const lost = { code: 'BAD_VERSION', outcome: 'rejected', retryable: false };
    expect(await failure(selling().commit())).toMatchObject({ ...lost, path: '/stock' });
    expect(await failure(selling().when('/', { exists: true }).commit())).toMatchObject({ ...lost, path: undefined });
    expect(await selling().run()).toMatchObject({ branch: 'else' });
    expect(await selling().otherwise().commit()).toMatchObject({ branch: 'else' });
    expect((await shop.get('/stock')).stat.version).toBe(1);
  });

  it('multiRead reads several znodes from one consistent state', async () => {
    await client.create('/multi', 'x');
    await client.create('/multi/a');
    const { answers } = await client.multiRead([
      { get: '/multi' },
      { exists: '/none' },
      { children: '/multi' },
      { get: '/none' },
    ]);
    const [node, none, page, failed] = answers;
    expect(node.kind === 'node' && node.node.text()).toBe('x');
    expect(none).toEqual({ kind: 'exists', stat: undefined });
    expect(page.kind === 'children' && page.page.children.map(({ name }) => name)).toEqual(['a']);
    expect(failed).toMatchObject({ kind: 'failed', error: { code: 'NO_NODE', path: '/none' } });
  });

  it('a client with a chroot sees nothing above it', async () => {
    await client.create('/tenant');
    await using inner = createClient(`zkl://${cluster.endpoints.join(',')}/tenant`);
    expect(await inner.create('/a', 'x')).toMatchObject({ path: '/a' });
    expect((await client.get('/tenant/a')).text()).toBe('x');
    expect(await failure(inner.get('/tenant'))).toMatchObject({ code: 'NO_NODE', path: '/tenant' });
    expect(await failure(inner.create('/a'))).toMatchObject({ code: 'NODE_EXISTS', path: '/a' });
    expect((await inner.listChildren('/')).children).toMatchObject([{ name: 'a', path: '/a' }]);
    const { results } = await inner.transaction().create('/b').commit();
    expect(results).toMatchObject([{ path: '/b' }]);
    const mirror = await inner.mirror('/');
    expect([...mirror.nodes()].map(({ path }) => path).sort()).toEqual(['/', '/a', '/b']);
    expect(mirror.children('/')).toEqual(['a', 'b']);
    await mirror.close();
  });
});
