import { Inspector } from '@zkl/client-sdk/inspect';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import type { Cluster } from '../support/cluster.ts';
import { until } from '../support/until.ts';
import { ChangingCluster } from './changing-cluster.ts';

/** A busy machine must not cause an election of its own. */
const timing = { heartbeatMs: 500, electionTimeoutMs: 5_000 };

const CAUSES: [string, (cluster: Cluster, leader: number) => Promise<unknown>, string][] = [
  ['a transfer', (cluster) => cluster.client().cluster.transferLeadership(), 'a leadership transfer'],
  ['its removal', (cluster, id) => cluster.client().cluster.removeMembers([id]), 'a leadership transfer'],
  ['its graceful stop', (cluster, id) => cluster.stop([id]), 'the leader stops'],
  ['its crash', (cluster, id) => cluster.kill([id]), 'the connection to the leader ended'],
];

it.each(CAUSES)('the log and the overview say why the leader changed after %s', async (name, cause, reason) => {
  await using cleanup = new Cleanup();
  const { cluster } = await ChangingCluster.start(cleanup, 3, { timing });
  const leader = await cluster.untilLeader();
  await cause(cluster, leader);
  for (const id of cluster.ids.filter((each) => each !== leader)) {
    const inspector = new Inspector(cluster.client({ endpoints: [cluster.url(id)], discover: false }));
    await until('the next epoch', () => cluster.log.events('serving', id).length > 1);
    const { members, memberChanges } = await inspector.overview();
    const { roleChanges } = members.find(({ serverId }) => serverId === id)!;
    expect(roleChanges.slice(-3).map((change) => change.reason)).toEqual(['', reason, '']);
    expect(memberChanges).toMatchObject(name === 'its removal' ? [{ serverId: leader, role: undefined }] : []);
  }
  const lines = cluster.log.events('not_serving');
  // A removed leader has stopped serving before the transfer.
  expect(lines).toHaveLength(name === 'a transfer' ? 3 : 2);
  for (const line of lines) expect(line).toMatchObject({ reason, message: `not serving clients: ${reason}` });
});
