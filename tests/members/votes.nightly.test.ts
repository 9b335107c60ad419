// Tests that votes move between servers as they start and stop, without an operator's command.
import { expect, it } from 'vitest';
import { connectTo } from '../server/clients.ts';
import { StreamClient } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { ChangingCluster } from './changing-cluster.ts';

const PROBED = { adminAddress: '127.0.0.1:0' };

async function readiness({ cluster }: ChangingCluster, id: number): Promise<string> {
  return (await fetch(`http://127.0.0.1:${cluster.server(id).adminAddress!.port}/readyz`)).text();
}

function untilReadiness(changing: ChangingCluster, id: number, text = 'ok\n'): Promise<boolean> {
  return until(`/readyz of server ${id} to say "${text}"`, async () => (await readiness(changing, id)).includes(text));
}

it.each([1, 3])(
  '%i servers are replaced by waiting only for /readyz, and an idle session moves to the new ones',
  async (size) => {
    await using cleanup = new Cleanup();
    const changing = await ChangingCluster.start(cleanup, size);
    const { cluster } = changing;
    const client = cluster.client({ endpoints: [cluster.members[1]!] });
    const session = await client.session();
    await session.create('/held', '', { mode: 'ephemeral' });
    for (let old = 1; old <= size; old++) {
      await changing.run(old + size, PROBED);
      await untilReadiness(changing, old + size);
      await cluster.server(old).stop();
      await cluster.kill([old]);
      // Each join has removed the server that was stopped before it.
      await changing.untilMembers([...cluster.servers.keys()], [old]);
    }
    expect(await client.exists('/held')).toBeTruthy();
    expect(cluster.log.events('vote_not_transferred')).toEqual([]);
  },
);

it('a client without calls, sessions or watches follows two replacements of all servers', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 3);
  const { cluster } = changing;
  const leader = await cluster.untilLeader();
  const client = cluster.client({ endpoints: [cluster.members[(leader % 3) + 1]!] });
  await client.create('/before');
  for (let old = 1; old <= 6; old++) {
    await changing.run(old + 3, PROBED);
    await untilReadiness(changing, old + 3);
    await cluster.server(old).stop();
    await cluster.kill([old]);
  }
  expect(await client.exists('/before')).toBeTruthy();
});

it('a new server takes the vote of a stopped server before it reports ready', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 3);
  await changing.cluster.server(1).stop();
  await changing.cluster.kill([1]);
  await changing.run(4, PROBED);
  await untilReadiness(changing, 4);
  const { members } = await changing.rpc(4).listMembers({});
  expect(members.map(({ role }) => role === members[1]!.role)).toEqual([false, true, true, true]);
});

it('a crashed voter keeps new servers from reporting ready, but not the existing ones', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 3, PROBED);
  await changing.run(4, PROBED);
  await untilReadiness(changing, 4);
  await changing.cluster.kill([3]);
  await changing.run(5, PROBED);
  await untilReadiness(changing, 5, 'waits for voter 3');
  await changing.untilMembers([1, 2, 3], [4, 5]);
  for (const id of [1, 2, 4]) expect(await readiness(changing, id)).toBe('ok\n');
});

it('a new server that takes the vote of a stopped server stays unready while another voter is down', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 3);
  await changing.cluster.kill([3]);
  await changing.run(4, PROBED);
  await untilReadiness(changing, 4, 'waits for voter 3');
  await changing.cluster.server(1).stop();
  await changing.cluster.kill([1]);
  await changing.untilMembers([2, 3, 4], [1]);
  // The leader's new reason may be in transit. A server that was ready once would never show it.
  await untilReadiness(changing, 4, 'waits for voter 3');
  await changing.run(3);
  await untilReadiness(changing, 4);
});

it('the leader removes a stopped server after a while, and gives its vote back when it returns', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 3, { timing: { replaceAfterMs: 300 } });
  await changing.run(4, PROBED);
  await untilReadiness(changing, 4);
  await changing.cluster.server(3).stop();
  await changing.cluster.kill([3]);
  await changing.untilMembers([1, 2, 4]);
  await changing.run(3);
  await changing.untilMembers([1, 2, 3], [4]);
});

it("an observer's memory limit does not apply to the cluster, and an observer with too little is not promoted", async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 1, { timing: { shutdownGraceMs: 100 } });
  const client = changing.cluster.client();
  for (const path of ['/a', '/b']) await client.create(path, new Uint8Array(768 << 10));
  await changing.run(2, { ...PROBED, limits: { dataBytesMax: 1 << 20 } });
  await untilReadiness(changing, 2, 'needs a data limit');
  await client.create('/c');
  await changing.cluster.server(1).stop();
  expect(changing.cluster.log.events('vote_not_transferred', 1)).toHaveLength(1);
});

it("a server sends the member list on a client's stream before it stops", async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 1);
  const { cluster } = changing;
  await changing.run(2, { observer: true });
  await changing.untilMembers([1], [2]);
  const stream = await StreamClient.open(connectTo(cleanup, cluster.url(1)));
  await cluster.server(1).stop();
  const { members } = await until('the members', () => stream.leaders.at(-1));
  expect(members.map(({ address }) => address)).toEqual([cluster.members[1], cluster.members[2]]);
});
