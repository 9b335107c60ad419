import { expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { planCluster } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';
import { ChangingCluster, PEER_SECRET } from './changing-cluster.ts';

const statusOf = (url: string): Promise<number | undefined> =>
  fetch(url).then(
    ({ status }) => status,
    () => undefined,
  );

test('a server that joins during an outage waits, is live, and logs no advice to restore', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 3);
  const { cluster } = changing;
  await cluster.kill([2, 3]);
  await until(() => !cluster.server(1).status().serving);
  const adminAddress = `127.0.0.1:${await freePort()}`;
  const joining = changing.run(4, { adminAddress, dependencies: { waitForAddress: true } });
  await cluster.log.untilMessage('waits_to_join', 'electing a leader');
  expect([await statusOf(`http://${adminAddress}/livez`), await statusOf(`http://${adminAddress}/readyz`)]).toEqual([
    200, 503,
  ]);

  for (const id of [2, 3]) await changing.run(id);
  await (
    await joining
  ).ready;
  expect(cluster.log.lines.filter(({ message }) => message.includes('restore'))).toEqual([]);
});

test('a server joins a new cluster that it reaches in its first moments', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 1, { peerSecret: PEER_SECRET });
  const members = { ...cluster.members };
  const advertise = (cluster.members[2] = `127.0.0.1:${await freePort()}`);
  const joining = cluster.start(2, { serverId: undefined, members: undefined, join: [members[1]!], advertise });
  await cluster.log.untilMessage('waits_to_join', 'cannot join yet');
  await Promise.all([cluster.start(1, { members, dependencies: { restartsAsExisting: true } }), joining]);
  expect(cluster.log.messages('joined')).toEqual(['joined the cluster as server 2']);
});

test('two members swap their addresses', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 3);
  const { cluster } = changing;
  for (const id of [4, 5]) await changing.run(id);
  await changing.untilMembers([1, 2, 3, 4, 5]);
  await cluster.kill([4, 5]);
  Object.assign(cluster.members, { 4: cluster.members[5], 5: cluster.members[4] });
  for (const id of [4, 5]) await changing.run(id);
  await changing.untilMembers([1, 2, 3, 4, 5]);
  const { members } = await changing.rpc(await cluster.untilLeader()).listMembers({});
  expect(members.map(({ address }) => address)).toEqual(cluster.endpoints);
});

test('a new cluster is ready only at a feature level that lets servers join', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 3);
  const servers = [];
  for (const id of cluster.ids)
    servers.push(await cluster.start(id, { adminAddress: `127.0.0.1:${await freePort()}` }));
  await Promise.all(
    servers.map(async (server, at) => {
      await until(async () => (await statusOf(`http://127.0.0.1:${server.adminAddress!.port}/readyz`)) === 200);
      expect(cluster.log.events('level_raised', at + 1)).not.toEqual([]);
    }),
  );
});
