import { describe, expect, it } from 'vitest';
import { startTestCluster } from './index.ts';
import { load, whenEqual } from './testing/test-load.ts';

describe('a server of a cluster that begins anew', () => {
  it.each([
    { who: 'a follower', setAside: false },
    { who: 'a follower', setAside: true },
    { who: 'the leader', setAside: false },
    { who: 'the leader', setAside: true },
  ])('fails no call: $who, its data put aside: $setAside', async ({ who, setAside }) => {
    await using cluster = await startTestCluster({ servers: 3 });
    const client = cluster.client();
    const leader = await cluster.leader();
    const chosen = who === 'the leader' ? leader : cluster.servers.find((server) => server !== leader)!;
    const { server } = chosen;
    const running = await load(client);
    await server.resync({ reason: 'a test', setAside });
    await cluster.whenServing();
    await client.create('/after', '');
    expect(await running.stop()).toBeGreaterThan(0);
    await whenEqual(cluster);
    expect(chosen.server).toBe(server);
  });
});
