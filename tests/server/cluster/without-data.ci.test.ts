// A server whose tree is still empty or partial must not report an existing znode as missing.
import { createClient } from '@connectrpc/connect';
import * as p from '@zkl/protocol';
import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { planCluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { tryConnect } from '../../zookeeper/harness.ts';
import { connectTo, detailOf, WAIT_FOR_LEADER } from '../clients.ts';
import { StreamClient } from '../stream-client.ts';

const LOCAL = { consistency: 'local', timeoutMs: 120_000 } as const;
const LOCAL_READ = { path: '/config', read: { consistency: p.Consistency.LOCAL } };

test('a member that has lost its data answers no read, by any protocol', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 3, { timing: { leaderGraceMs: 100 }, zookeeper: { enabled: true } });
  await cluster.serve(cluster.ids);
  // The embedded client can move to a restarted server, which applies its last write only later.
  for (const path of ['/config', '/later']) await cluster.client().create(path, 'a');
  await cluster.untilConverged();
  await cluster.stop();
  await cluster.wipe([1]);
  const server = await cluster.start(1);

  const transport = connectTo(cleanup, cluster.url(1));
  const inspect = createClient(p.InspectService, transport);
  const watch = { path: '/config', scope: p.WatchScope.NODE, withSnapshot: true };
  const calls = [
    createClient(p.ZnodeService, transport).exists(LOCAL_READ),
    createClient(p.WatchService, transport).watch(watch)[Symbol.asyncIterator]().next(),
    inspect.describeZnode({ path: '/config' }),
    inspect.listLocks({}),
    inspect.listSessions({}),
  ];
  for (const detail of await Promise.all(calls.map((call) => detailOf(call))))
    expect(detail).toMatchObject({ code: 'NO_QUORUM', retryable: true });
  expect((await tryConnect(cleanup, cluster.members[1]!)).connected).toBeUndefined();
  const pinned = { endpoints: [cluster.members[1]!], discover: false };
  const clients = [cluster.client(pinned), cluster.client({ ...pinned, stream: false }), await server.client()];
  for (const client of clients)
    await expect(client.exists('/config', { ...LOCAL, timeoutMs: 200 })).rejects.toMatchObject({ retryable: true });

  const reads = clients.map(async (client) => (await client.get('/config', LOCAL)).text());
  await cluster.serve([2, 3]);
  expect(await Promise.all(reads)).toEqual(['a', 'a', 'a']);
});

test.each(["the leader's log", 'its own log, without a quorum'])(
  'a member serves no local read halfway through %s',
  async (source) => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    await cluster.serve(cluster.ids);
    const writer = cluster.client();
    for (let write = 0; write < 40; write++) await writer.put('/large', new Uint8Array(500_000));
    // A restarted server applies only the writes that a later block records as committed.
    for (const path of ['/config', '/later']) await writer.create(path);
    await cluster.untilConverged();
    if (source === "the leader's log") await cluster.wipe([1]);
    else await cluster.stop();
    await cluster.start(1);
    const znodes = createClient(p.ZnodeService, connectTo(cleanup, cluster.url(1)));
    await until(() => cluster.server(1).status().applied.epoch > 0);
    expect((await znodes.exists(LOCAL_READ)).stat).toBeDefined();
  },
);

test('a new cluster answers local reads after its first election, and later without a quorum', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
  await cluster.start(1);
  const transport = connectTo(cleanup, cluster.url(1));
  const znodes = createClient(p.ZnodeService, transport);
  const early = znodes.exists(LOCAL_READ);
  const stream = await StreamClient.open(transport);
  stream.operate({ kind: 'read', query: { kind: 'exists', path: '/config' }, linearizable: false });
  await cluster.serve([2, 3]);
  expect((await early).stat).toBeUndefined();
  expect(await until(() => stream.replies[0])).toMatchObject({ kind: 'exists' });
  await cluster.stop([2, 3]);
  expect((await znodes.exists(LOCAL_READ)).stat).toBeUndefined();
});
