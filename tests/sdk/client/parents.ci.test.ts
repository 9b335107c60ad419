// `put` and `create` with `parents`, against servers with a policy. Feature level 3 has commands
// for them, and below it the servers use a transaction: both must behave alike.
import { createClient as createRpcClient } from '@connectrpc/connect';
import {
  jsonCodec,
  type Client,
  type DeleteRecursiveResult,
  type NodeClientOptions,
  type PutResult,
} from '@zkl/client-sdk';
import { errorPartsOf } from '@zkl/client-sdk/internal/tools';
import { createClient as createWebClient } from '@zkl/client-sdk/web';
import { CreateMode, ZnodeService } from '@zkl/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fileWith, hashOf, tokenOf, transportOf, type Way } from '../../auth/support.ts';
import { connectTo, detailOf, WAIT_FOR_LEADER } from '../../server/clients.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { planCluster, type Cluster } from '../../support/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { failure } from '../support.ts';

const POLICY = JSON.stringify({
  callers: Object.fromEntries(['ops', 'app'].map((name) => [name, { token: hashOf(tokenOf(name)) }])),
  grants: [
    { to: 'ops', path: '/', allow: ['admin'] },
    ...['/apps/a', '/absent/a'].map((path) => ({ to: 'app', path, allow: ['write'] })),
    ...['/apps/beats', '/absent/beats'].map((path) => ({ to: 'app', path, allow: ['read', 'write'] })),
  ],
});

describe.each([8, 2])('at feature level %i', (level) => {
  const cleanup = new Cleanup();
  let cluster: Cluster;
  let ops: Client;
  const clientOf = (name: string, options: Partial<NodeClientOptions> = {}): Client =>
    cluster.client({ credentials: { token: tokenOf(name) }, timeoutMs: PATIENCE_MS, ...options });
  const znodesAt = (id: number, name: string, way: Way = 'gRPC') =>
    createRpcClient(ZnodeService, transportOf(cleanup, cluster.server(id).address.port, way, tokenOf(name)));

  beforeAll(async () => {
    cluster = await planCluster(cleanup, 3, {
      auth: { policyFile: await fileWith(cleanup, POLICY) },
      audit: { level: 'changes' },
      timing: WAIT_FOR_LEADER,
      dependencies: { levelMax: level },
    });
    for (const id of cluster.ids) await cluster.start(id);
    await cluster.untilUp(cluster.ids, level);
    ops = clientOf('ops');
    await ops.create('/apps');
  });
  afterAll(() => cleanup[Symbol.asyncDispose]());

  it('put creates a znode and its parents at one zxid, and a second put sets the znode', async () => {
    const watch = ops.watch('/one', { scope: 'subtree', from: (await ops.get('/')).zxid });
    const { zxid, created, stat } = await ops.put('/one/a/b', 'x');
    expect({ created, stat }).toMatchObject({ created: true, stat: { version: 0, czxid: zxid } });
    expect(await ops.get('/one/a')).toMatchObject({ data: null, stat: { czxid: zxid, numChildren: 1 } });
    expect(await ops.put('/one/a/b', 'y')).toMatchObject({ created: false, stat: { version: 1, czxid: zxid } });
    for await (const step of watch.steps()) {
      if (step.kind !== 'events') continue;
      expect(step.events.map(({ type, path }) => `${type} ${path}`)).toEqual(
        ['/one', '/one/a', '/one/a/b'].map((path) => `created ${path}`),
      );
      break;
    }
  });

  it('a create that fails for lack of a parent suggests the `parents` option', async () => {
    const { message } = await failure(ops.create('/plain/a/b'));
    expect(message).toBe(
      'NO_NODE: There is no znode /plain/a, the parent of /plain/a/b. Create it first, or pass parents: true.',
    );
  });

  it('automatically created parents are persistent, whatever the mode of the new znode', async () => {
    const session = await ops.session();
    const own = await session.create('/modes/e/n-', 'x', { parents: true, mode: 'ephemeral', sequential: true });
    expect(own).toMatchObject({ path: '/modes/e/n-0000000000', stat: { ephemeralOwner: session.id } });
    expect(await session.set(own.path, 'y')).toMatchObject({ stat: { ephemeralOwner: session.id } });
    await session.create('/modes/t/n', 'x', { parents: true, ttlMs: 1 });
    await session.close();
    await until(async () => (await ops.exists('/modes/t/n')) === undefined);
    expect((await ops.count('/modes')).count).toBe(2);
    expect((await failure(ops.create('/modes/e', null, { parents: true }))).code).toBe('NODE_EXISTS');
    expect(await ops.create('/modes/e', null, { parents: true, ifAbsent: true })).toMatchObject({ created: false });
  });

  it('a put that fails creates none of the parents', async () => {
    await using session = await ops.session();
    await session.create('/failing/own', null, { parents: true, mode: 'ephemeral' });
    await ops.setQuota('/failing', { countHard: 4, bytesHard: 10 });
    for (const [path, data, code] of [
      ['/failing/own/a/b', '', 'NO_CHILDREN_FOR_EPHEMERALS'],
      ['/failing/a/b/c', '', 'QUOTA_EXCEEDED'],
      ['/failing/a/b', 'more than ten bytes', 'QUOTA_EXCEEDED'],
    ] as const)
      expect(await failure(ops.put(path, data))).toMatchObject({ code, path, outcome: 'rejected' });
    expect((await ops.count('/failing')).count).toBe(1);
    await ops.put('/failing/a/b', 'fits');
  });

  it('put needs only write permission at the path, and creates nothing above the granted path', async () => {
    const web = { endpoints: cluster.endpoints, credentials: { token: tokenOf('app') }, timeoutMs: PATIENCE_MS };
    const clients = [clientOf('app'), clientOf('app', { stream: false }), cleanup.use(createWebClient(web))];
    for (const [index, app] of clients.entries()) {
      expect(await app.put(`/apps/a/${index}/y`, 'x')).toMatchObject({ created: true });
      await app.create(`/apps/a/${index}/z/z`, 'x', { parents: true });
      expect(await failure(app.put('/apps/b/x', 'x'))).toMatchObject({ code: 'NO_AUTH', outcome: 'rejected' });
      const above = await failure(app.put('/absent/a/x', 'x'));
      expect(above).toMatchObject({ code: 'NO_NODE', path: '/absent/a/x', outcome: 'rejected' });
      expect(above.message).toContain("outside the caller's grant");
      expect(errorPartsOf(above).variant).toBe('grant');
    }
    expect([await ops.exists('/absent'), await ops.exists('/apps/b')]).toEqual([undefined, undefined]);
  });

  it('put with a TTL needs the same grant, and feature level 8', async () => {
    const [app, ttl] = [clientOf('app'), { ttlMs: 600_000 }];
    expect(await failure(app.put('/apps/b/beat', 'x', ttl))).toMatchObject({ code: 'NO_AUTH', outcome: 'rejected' });
    if (level < 8) {
      expect(await failure(app.put('/apps/a/beat', 'x', ttl))).toMatchObject({ code: 'UNIMPLEMENTED' });
      return;
    }
    expect(await app.put('/apps/beats/x/y', 'x', ttl)).toMatchObject({ created: true });
    expect(await clientOf('app').put('/apps/beats/x/y', 'y', ttl)).toMatchObject({ created: false });
    expect(await app.put('/apps/a/beat', 'x', ttl)).toMatchObject({ created: true });
    expect(errorPartsOf(await failure(app.put('/absent/beats/x', 'x', ttl))).variant).toBe('grant');
  });

  it('put and create with parents work over gRPC and JSON, and are audited under their own method names', async () => {
    for (const [index, way] of (['gRPC', 'Connect with JSON and GET'] as const).entries()) {
      const znodes = znodesAt(index + 1, 'app', way);
      const path = `/apps/a/rpc${index}/x`;
      expect(await znodes.put({ path })).toMatchObject({ created: true, stat: { version: 0 } });
      expect(await znodes.put({ path })).toMatchObject({ created: false, stat: { version: 1 } });
      expect(await znodes.create({ path: `${path}/y/z`, parents: true })).toMatchObject({ path: `${path}/y/z` });
      expect(await detailOf(znodes.put({ path: '/absent/a/x' }))).toMatchObject({
        code: 'NO_NODE',
        path: '/absent/a/x',
      });
    }
    await clientOf('app').put('/apps/a/rpc0/stream/x', 'x');
    const entries = cluster.log.events('audit').filter(({ path }) => String(path).startsWith('/apps/a/rpc0'));
    expect(entries.map(({ method, path, code }) => [method, path, code])).toEqual([
      ['Put', '/apps/a/rpc0/x', 'OK'],
      ['Put', '/apps/a/rpc0/x', 'OK'],
      ['CreateWithParents', '/apps/a/rpc0/x/y/z', 'OK'],
      ['Put', '/apps/a/rpc0/stream/x', 'OK'],
    ]);
  });

  it('put accepts the largest value, and explains why a larger value or a deeper path fails', async () => {
    for (const created of [true, false])
      expect(await ops.put('/large/a', new Uint8Array(1 << 20))).toMatchObject({ created });
    const large = await failure(ops.put('/larger/a', new Uint8Array((1 << 20) + 1)));
    expect(large).toMatchObject({ code: 'VALUE_TOO_LARGE', outcome: 'rejected' });
    expect(await ops.exists('/larger')).toBeUndefined();
    const deep = await failure(ops.put('/deep'.repeat(65), 'x'));
    expect(errorPartsOf(deep).variant).toBe(level < 3 ? undefined : 'depth');
    expect(deep.message).toMatch(level < 3 ? /^UNIMPLEMENTED.*feature level/ : /^TOO_MANY_NODES.*over 64 components/);
  });

  it('put creates a missing chroot, and writes typed values', async () => {
    const node = clientOf('ops', { chroot: '/tenant/app' }).node('/limits/eu', jsonCodec<{ rps: number }>());
    await node.put({ rps: 1 });
    expect((await ops.get('/tenant/app/limits/eu')).text()).toBe('{"rps":1}');
  });

  it('puts keep their order among other calls that are not awaited', async () => {
    const calls = [
      ops.put('/order/a/b', '1'),
      ops.set('/order/a/b', '2'),
      ops.deleteRecursive('/order'),
      ops.put('/order/a/b', '3'),
      ops.put('/order/a/b', '4'),
      ops.get('/order/a/b').then((node) => node.text()),
    ];
    expect(await Promise.all(calls)).toMatchObject([
      { created: true },
      { stat: { version: 1 } },
      { deleted: 3 },
      { created: true },
      { created: false },
      '4',
    ]);
  });

  it('put never fails while other clients create and delete the same parents', async () => {
    const clients = Array.from({ length: 6 }, () => clientOf('ops'));
    const writes = await Promise.all(
      clients.flatMap((client) =>
        Array.from(
          { length: 100 },
          async (_, index): Promise<((PutResult & { path: string }) | DeleteRecursiveResult)[]> => {
            const path = `/race/a/${index % 3}`;
            if (index % 5 < 4) return [{ path, ...(await client.put(path, 'x')) }];
            const deleted = await client.deleteRecursive('/race').catch(() => undefined);
            return deleted === undefined ? [] : [deleted];
          },
        ),
      ),
    );
    const existing = new Set<string>();
    for (const write of writes.flat().sort((a, b) => Number(a.zxid - b.zxid))) {
      if ('created' in write) {
        expect(write.created).toBe(!existing.has(write.path));
        existing.add(write.path);
      } else {
        expect(write.deleted).toBe(existing.size + 2);
        existing.clear();
      }
    }
  });

  it('each put is applied once and in order when the leader is killed', async () => {
    const leader = await cluster.untilLeader();
    const follower = (leader % 3) + 1;
    const writeId = { clientId: 'c'.repeat(22), requestId: 1n };
    const first = await znodesAt(leader, 'app').put({ path: '/apps/a/retried/x', writeId });
    const puts = Array.from({ length: 200 }, (_, index) => ops.put('/killed/a/b', `${index}`));
    await puts[0];
    puts.push(...Array.from({ length: 200 }, (_, index) => ops.put('/killed/a/b', `${200 + index}`)));
    await new Promise(setImmediate);
    await cluster.kill([leader]);
    expect((await Promise.all(puts)).map(({ stat }) => stat.version)).toEqual(puts.map((_, index) => index));
    const retry = await znodesAt(follower, 'app').put({ path: '/apps/a/retried/x', writeId });
    expect(retry).toMatchObject({ created: true, stat: first.stat!, header: { zxid: first.header!.zxid } });
    await cluster.start(leader);
  });

  it('a create with parents and a write id is applied once', async () => {
    const writeId = { clientId: 'd'.repeat(22), requestId: 1n };
    const request = { path: '/apps/a/ids/n-', mode: CreateMode.PERSISTENT_SEQUENTIAL, parents: true, writeId };
    const znodes = znodesAt(await cluster.untilLeader(), 'app');
    expect(await znodes.create(request)).toMatchObject({ path: (await znodes.create(request)).path });
  });
});

it('parents are created while a new cluster lacks a member, and a retry after it joins returns the same result', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
  for (const id of [1, 2]) await cluster.start(id, { initialClusterState: 'always' });
  const client = cluster.client({ timeoutMs: PATIENCE_MS });
  expect(await client.put('/a/b', 'x')).toMatchObject({ created: true });
  expect((await client.cluster.level()).level).toBeLessThan(3);
  const request = { path: '/c/n-', sequential: true, parents: true, writeId: { clientId: 'c', requestId: 1n } };
  const first = await createRpcClient(
    ZnodeService,
    connectTo(cleanup, cluster.url(await cluster.untilLeader())),
  ).create(request);
  await cluster.start(3);
  await cluster.untilUp();
  const retry = await createRpcClient(ZnodeService, connectTo(cleanup, cluster.url(3))).create(request);
  expect(retry).toMatchObject({ path: first.path, stat: first.stat! });
  expect((await client.count('/c')).count).toBe(1);
});
