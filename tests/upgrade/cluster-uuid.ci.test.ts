/** Data of 0.1 has no cluster UUID. Its servers must agree on one, whoever is away meanwhile. */
import { joinOperations, ZXID_ZERO, type Block } from '@zkl/consensus';
import { openDataFolder } from '@zkl/log-store';
import { encodeCommand } from '@zkl/wire';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { planCluster, type Cluster } from '../support/cluster.ts';
import { until } from '../support/until.ts';

/** Several times the interval at which a leader tries to assign the UUID. */
const TTL_MS = 1_000;

/** The whole log of a cluster whose first write is a user's, and not the UUID. */
function firstBlock(): Block {
  const write = encodeCommand({ kind: 'create', path: '/old', data: Buffer.from('kept'), mode: 'persistent' });
  return {
    epoch: 1,
    leader: 1,
    firstCounter: 1,
    count: 1,
    prevEpoch: ZXID_ZERO.epoch,
    prevCounter: ZXID_ZERO.counter,
    committedEpoch: ZXID_ZERO.epoch,
    committedCounter: ZXID_ZERO.counter,
    timeMs: Date.now(),
    payload: joinOperations([write], write.byteLength),
    record: undefined,
  };
}

async function planWithoutUuid(cleanup: Cleanup): Promise<Cluster> {
  const cluster = await planCluster(cleanup, 3, { clusterId: 'old' });
  const blocks = [firstBlock()];
  for (const serverId of cluster.ids) {
    const store = await openDataFolder(cluster.path(serverId), { clusterId: 'old', serverId, segmentBytes: 256 << 10 });
    await store.open();
    await store.write({ blocks, hardState: { acceptedEpoch: 1, currentEpoch: 1 } });
    await store.close();
  }
  return cluster;
}

/** The UUIDs of the running servers in hex, empty for a server without one. */
function uuidsOf({ running }: Cluster): string[] {
  return running.map((server) => Buffer.from(server.status().history.id ?? []).toString('hex'));
}

/** Writes, and lets the leader run its timers until a znode has expired. */
async function serveWithoutUuid(cluster: Cluster, path: string): Promise<void> {
  await cluster.untilLeader();
  const client = cluster.client({ endpoints: [...cluster.servers.keys()].map((id) => cluster.members[id]!) });
  await client.create(path, 'kept');
  await client.create('/timer', '', { ttlMs: TTL_MS });
  await until('the znode to expire', async () => !(await client.exists('/timer')));
  await client.close();
  expect(uuidsOf(cluster).filter(Boolean), 'no UUID while a member is away').toEqual([]);
}

function untilOneUuid(cluster: Cluster): Promise<string> {
  return until('one UUID on all servers', () => new Set(uuidsOf(cluster)).size === 1 && (uuidsOf(cluster)[0] || false));
}

it.each<[string, (cluster: Cluster) => Promise<unknown>]>([
  [
    'the leader fails and the third member returns',
    async (cluster) => {
      await cluster.kill([cluster.leaderId]);
      await cluster.start(3);
    },
  ],
  [
    'the others restart',
    async (cluster) => {
      await cluster.kill();
      for (const id of [1, 2]) await cluster.start(id);
    },
  ],
])('data without a UUID gets one only when all members are there, after %s', async (_, disturb) => {
  await using cleanup = new Cleanup();
  const cluster = await planWithoutUuid(cleanup);
  for (const id of [1, 2]) await cluster.start(id);
  await serveWithoutUuid(cluster, '/before');
  await disturb(cluster);
  await serveWithoutUuid(cluster, '/after');

  await cluster.start(cluster.ids.find((id) => !cluster.servers.has(id))!);
  const uuid = await untilOneUuid(cluster);

  await cluster.kill();
  for (const id of cluster.ids) await cluster.start(id);
  expect(await untilOneUuid(cluster)).toBe(uuid);
  for (const endpoint of cluster.endpoints) {
    const client = cluster.client({ endpoints: [endpoint], discover: false });
    for (const path of ['/old', '/before', '/after']) expect((await client.get(path)).text()).toBe('kept');
  }
});
