import { Code, createClient } from '@connectrpc/connect';
import { WatchScope, WatchService } from '@zkl/protocol';
import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { planCluster } from '../../support/cluster.ts';
import { PeerLinks } from '../../support/peer-links.ts';
import { until } from '../../support/until.ts';
import { connectTo } from '../clients.ts';

async function start(cleanup: Cleanup) {
  const cluster = await planCluster(cleanup, 3, { timing: { leaderGraceMs: 200 } });
  const links = new PeerLinks(cluster);
  await links.start(cluster.ids);
  await cluster.untilUp();
  await cluster.client().create('/config', 'a');
  await cluster.untilConverged();
  const watchOn = (id: number) => {
    const watches = createClient(WatchService, connectTo(cleanup, cluster.url(id)));
    return watches.watch({ path: '/config', scope: WatchScope.NODE })[Symbol.asyncIterator]();
  };
  return { cluster, links, watchOn };
}

test('a server that is cut off ends its watches, and a mirror continues on another server', async () => {
  await using cleanup = new Cleanup();
  const { cluster, links, watchOn } = await start(cleanup);
  const mirror = await cluster.client().mirror('/config');
  const alone = await until(() => cluster.ids.find((id) => cluster.server(id).status().watches > 0));
  const others = cluster.ids.filter((id) => id !== alone);
  const call = watchOn(alone);
  await call.next();

  links.cut([alone], others);
  await expect(call.next()).rejects.toMatchObject({ code: Code.Unavailable });
  await expect(watchOn(alone).next()).rejects.toMatchObject({ code: Code.Unavailable });
  await cluster.client({ endpoints: others.map((id) => cluster.members[id]!) }).set('/config', 'b');
  await until(() => mirror.get('/config')?.text() === 'b');
  expect(cluster.server(alone).status().watches).toBe(0);

  links.heal();
  await cluster.untilUp();
  expect((await watchOn(alone).next()).value).toMatchObject({ header: { serverId: alone } });
});

test.each(['has lost its leader', 'has had no leader since its start'])(
  'a server that %s starts no watch, and serves local reads to a client whose mirror waits',
  async (situation) => {
    await using cleanup = new Cleanup();
    const { cluster, links, watchOn } = await start(cleanup);
    // The client may see the last write, which a restarted server does not know to be committed.
    // With monotonic reads, it would then refuse that server.
    const client = cluster.client({ endpoints: [cluster.members[1]!], discover: false, monotonicReads: false });
    const mirror = await client.mirror('/config');
    // A restarted server applies only the writes that a later block records as committed.
    await cluster.client().create('/later');
    await cluster.untilConverged();
    const call = watchOn(1);
    await call.next();
    await cluster.stop([2, 3]);
    await expect(call.next()).rejects.toMatchObject({ code: Code.Unavailable });
    if (situation !== 'has lost its leader') await links.start([1]);

    await expect(watchOn(1).next()).rejects.toMatchObject({ code: Code.Unavailable });
    const ready = client.watch('/config').ready({ timeoutMs: 300 });
    for (let read = 0; read < 3; read++)
      expect((await client.get('/config', { consistency: 'local' })).text()).toBe('a');
    await expect(ready).rejects.toMatchObject({ outcome: 'rejected' });
    expect([mirror.get('/config')?.text(), mirror.signal.aborted]).toEqual(['a', false]);

    await links.start([2]);
    await client.set('/config', 'b');
    await until(() => mirror.get('/config')?.text() === 'b');
  },
);
