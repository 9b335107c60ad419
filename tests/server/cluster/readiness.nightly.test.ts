import { expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { Cluster, planCluster } from '../../support/cluster.ts';
import { membersOf } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const peerSecret = 'the secret of these servers';

it('keeps the quorum when each disk is replaced as soon as the previous server is ready', async () => {
  await using cluster = await Cluster.start(3);
  const client = cluster.client();
  await client.create('/kept');
  for (const id of cluster.ids) {
    await cluster.wipe([id]);
    const server = await cluster.start(id);
    await server.ready;
    expect(server.status().standing).toBe('voter');
  }
  expect((await client.count('/')).count).toBe(1);
});

it('starts a server that joins while a voter is down, but fails both probes until that one is removed', async () => {
  await using cluster = await Cluster.start(3, { peerSecret, timing: { replaceAfterMs: 3_600_000 } });
  await cluster.kill([3]);
  const advertise = (await membersOf(1))[1];
  const joining = { serverId: undefined, members: undefined, join: cluster.endpoints, advertise };
  const server = await cluster.start(4, { ...joining, adminAddress: '127.0.0.1:0' });
  const probe = async () => (await fetch(`http://127.0.0.1:${server.adminAddress?.port}/readyz`)).status;
  await server.ready;
  await until('it serves', () => server.status().notReady.includes('cannot replace another'));
  expect([await probe(), server.status().ready]).toEqual([503, false]);

  await cluster.client().cluster.removeMembers([3]);
  await until('it is ready', () => server.status().ready);
  expect([await probe(), server.status().ready]).toEqual([200, true]);
});

it.each(['auto', 'unanimous'] as const)('with "%s", bootstraps only when all initial members run', async (state) => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 3, { initialClusterState: state });
  for (const id of [1, 2]) await cluster.start(id);
  // The same two servers with "always" show how long a bootstrap would have taken.
  const control = await planCluster(cleanup, 3, { initialClusterState: 'always' });
  for (const id of [1, 2]) await control.start(id);
  await control.client().create('/written');
  for (const server of cluster.running) {
    await expect.poll(() => server.status().notReady).toContain('is waiting for server 3,');
    expect(server.status().epoch).toBe(0);
  }
  await cluster.start(3);
  await Promise.all(cluster.running.map((server) => server.ready));
});
