// With `initialClusterState: auto`, an empty server that has met its cluster starts no second one.
import { describe, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { planCluster, type Cluster } from '../../support/cluster.ts';
import { PeerLinks } from '../../support/peer-links.ts';
import { membersOf } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

/** Lets the first servers start the cluster without the absent ones. */
const AT_ONCE = { initialClusterState: 'always' } as const;

function hasMet({ log }: Cluster, id: number): boolean {
  return log.events('waits_for_data', id).some(({ message }) => message.includes('has data'));
}

async function startLate(cluster: Cluster, links: PeerLinks): Promise<void> {
  await links.start([3, 2], AT_ONCE);
  await cluster.untilUp([2, 3]);
  await cluster.client().put('/kept', 'acknowledged');
  await links.start([1]);
}

/** Each lets servers 2 and 3 form the cluster, while the empty server 1 reaches only server 2. */
const MEETINGS: Record<string, (cluster: Cluster, links: PeerLinks) => Promise<void>> = {
  'starts late': startLate,
  'connected before there was any data': async (cluster, links) => {
    links.cut([2], [3]);
    await links.start([3], AT_ONCE);
    await links.start([1]);
    await links.start([2], AT_ONCE);
    await cluster.log.untilLoggedBy('peer_up', 1);
    links.heal();
    links.cut([1], [3]);
    await cluster.untilUp([2, 3]);
    await cluster.client().put('/kept', 'acknowledged');
  },
  'is dialled, but cannot dial': async (cluster, links) => {
    links.cutOneWay([1], [2]);
    await startLate(cluster, links);
  },
};

describe.each(Object.entries(MEETINGS))('an empty server that %s', (_, meet) => {
  test.each([false, true])('waits for the data after another has lost its disk (restarts: %s)', async (restarts) => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3);
    const links = new PeerLinks(cluster);
    links.cut([1], [3]);
    await meet(cluster, links);
    await until(() => hasMet(cluster, 1));
    if (restarts) await cluster.stop([1]);
    await cluster.kill([3]);
    await cluster.wipe([2]);
    links.heal();
    await links.start(restarts ? [1, 2] : [2]);

    await cluster.log.untilMessage('peer_dial_failed', 'has seen data');
    expect(cluster.server(1).status().notServing).toContain('has seen data on server 2');
    expect(cluster.running.map((server) => server.status().epoch)).toEqual([0, 0]);
  });
});

test('a new cluster starts after one of its servers has reached an old one by a stale address', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 3, { timing: { tickMs: 10, heartbeatMs: 25, electionTimeoutMs: 300 } });
  const old = { ...cluster.members, ...(await membersOf(1)) };
  await cluster.serve([2, 3], { ...AT_ONCE, members: old });
  await cluster.client().put('/old', '');
  await cluster.start(1);
  await until(() => cluster.server(1).status().notServing.includes('there is data on servers 2, 3'));
  await cluster.wipe([2, 3]);
  await cluster.serve([2, 3]);
  await cluster.untilUp();
  expect(await cluster.client().exists('/old')).toBeUndefined();
});

test('two late servers of five connect to each other without an error while they wait for the data', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 5);
  const links = new PeerLinks(cluster);
  await links.start([5, 4, 3], AT_ONCE);
  await cluster.untilUp();
  await cluster.client().put('/kept', '');
  links.cut([1, 2], [await cluster.untilLeader()]);
  links.cut([1], [2]);
  await links.start([1, 2]);
  await until(() => [1, 2].every((id) => hasMet(cluster, id)));
  links.heal();
  links.cut([1, 2], [cluster.leaderId]);
  await until(() => cluster.log.events('peer_up', 1).some(({ peer }) => peer === 2));
  links.heal();
  await cluster.untilConverged();
  expect(
    cluster.log.lines.filter(({ code, event }) => code === 'WAITS_FOR_DATA' || event === 'begins_nothing'),
  ).toEqual([]);
});
