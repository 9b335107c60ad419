// Servers join, leave and replace each other, with real sockets and data directories.
import { describe, expect, it } from 'vitest';
import { connectTo, detailOf } from '../server/clients.ts';
import { StreamClient } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';
import { ChangingCluster } from './changing-cluster.ts';

describe('a cluster whose members change', () => {
  it('a cluster grows from 1 to 3 to 5 servers and shrinks to 3, and loses no write', async () => {
    await using cleanup = new Cleanup();
    const changing = await ChangingCluster.start(cleanup, 1);
    const { cluster } = changing;
    const client = cluster.client();
    await client.create('/at-1');
    const stream = await StreamClient.open(connectTo(cleanup, cluster.url(1)));
    expect(stream.welcome?.header?.membersZxid).toBe(0n);

    await changing.run(2);
    await changing.untilMembers([1], [2]);
    const { membersZxid } = await changing.rpc(1).listMembers({});
    stream.ping();
    await until('the pong to report the list', () => stream.leaders.at(-1)?.membersZxid === membersZxid);
    expect((await changing.rpc(2).getLimits({})).header?.membersZxid).toBe(membersZxid);
    const metrics = await (await fetch(`${cluster.url(1)}/metrics`)).text();
    for (const name of ['members', 'observers']) expect(metrics).toMatch(new RegExp(`^zkl_${name}(\\{.*\\})? 1$`, 'm'));

    await changing.run(3);
    await changing.untilMembers([1, 2, 3]);
    await client.create('/at-3');
    for (const id of [4, 5]) await changing.run(id);
    await changing.untilMembers([1, 2, 3, 4, 5]);
    await client.create('/at-5');
    const list = await changing.rpc(await cluster.untilLeader()).listMembers({});
    expect(list.failuresTolerated).toBe(2);
    expect(list.members.map(({ health }) => health?.counts)).toEqual([true, true, true, true, true]);
    expect(list.members.map(({ mayBootstrap }) => mayBootstrap)).toEqual([false, false, false, false, false]);

    // The leader is removed too, through a server that is itself removed.
    await changing.rpc(2).removeMembers({ serverIds: [1, 2] });
    await changing.untilMembers([3, 4, 5]);
    await changing.rpc(2).removeMembers({ serverIds: [1, 2] });
    await cluster.log.untilLoggedBy('not_a_member', 1, 2);
    expect(await changing.rpc(2).status({})).toMatchObject({
      serving: false,
      notServing: expect.stringContaining('was removed') as string,
    });
    expect((await changing.rpc(1).listMembers({})).members.map(({ serverId }) => serverId)).toEqual([3, 4, 5]);

    await cluster.kill([1, 2, 3]);
    const later = cluster.client({ endpoints: [cluster.members[4]!] });
    await later.create('/at-last');
    for (const path of ['/at-1', '/at-3', '/at-5']) expect(await later.exists(path)).toBeTruthy();
  });

  it('a removed server rejoins only after a restart, with or without its data', async () => {
    await using cleanup = new Cleanup();
    const changing = await ChangingCluster.start(cleanup, 3);
    const { cluster } = changing;
    await cluster.server(3).leave();
    await changing.untilMembers([1, 2]);
    await until('the first warning', () => cluster.log.events('not_a_member', 3).length === 1);
    await cluster.server(3).resync({ reason: 'the test asks for it', setAside: false });
    await until('the second warning', () => cluster.log.events('not_a_member', 3).length === 2);
    expect(cluster.log.events('member_added')).toEqual([]);

    await changing.run(3);
    await changing.untilMembers([1, 2, 3]);

    await cluster.server(3).leave();
    await cluster.wipe([3]);
    await changing.untilMembers([1, 2]);
    await changing.run(3);
    await changing.untilMembers([1, 2, 3]);
    await cluster.untilConverged();
  });

  it('an initial member that lost its data rejoins with a snapshot from a leader that joined later', async () => {
    await using cleanup = new Cleanup();
    const limits = { snapshotEveryBytes: 64 << 10, logSegmentBytes: 4096, logRetainedBytes: 0 };
    const changing = await ChangingCluster.start(cleanup, 2, { limits });
    const { cluster } = changing;
    await changing.run(3);
    await changing.untilMembers([1, 2, 3]);
    await cluster.server(2).leave();
    await cluster.wipe([2]);
    await changing.rpc(1).transferLeadership({ serverId: 3 });
    const client = cluster.client({ endpoints: [cluster.members[3]!] });
    await client.create('/large');
    // A leader sends its log while it has the start of it: on disk, or in the last MiB in memory.
    let written = 0;
    await until('the log to be purged', async () => {
      await client.set('/large', new Uint8Array(512 << 10));
      written += 512 << 10;
      return written > 2 << 20 && cluster.server(3).status().logBytes < written;
    });

    await changing.run(2);
    await changing.untilMembers([1, 2, 3]);
    await cluster.untilConverged();
    expect(cluster.log.events('member_added', 3)).toMatchObject([{ peer: 2 }]);
    expect(cluster.log.events('snapshot_received', 2)).not.toEqual([]);
    expect(cluster.server(2).status().snapshotZxid).toBeDefined();
  });

  it('a cluster follows a member to its new address, and restarts from its logs alone', async () => {
    await using cleanup = new Cleanup();
    const changing = await ChangingCluster.start(cleanup, 3);
    const { cluster } = changing;
    const advertise = (cluster.members[2] = `127.0.0.1:${await freePort()}`);
    await changing.run(2, { advertise });
    await until(
      'the new address',
      async () => (await changing.rpc(1).listMembers({})).members[1]?.address === advertise,
    );
    await changing.untilMembers([1, 2, 3]);

    await cluster.kill();
    await changing.run(1);
    await changing.run(2, { advertise });
    await changing.untilMembers([1, 2, 3]);
  });

  it('a cluster follows a member that moves after it has missed a change, and a leader that moves', async () => {
    await using cleanup = new Cleanup();
    const changing = await ChangingCluster.start(cleanup, 1);
    const { cluster } = changing;
    await changing.run(2);
    await changing.untilMembers([1], [2]);
    await cluster.kill([2]);
    for (const id of [1, 2]) {
      const advertise = (cluster.members[id] = `127.0.0.1:${await freePort()}`);
      await changing.run(id, { advertise });
      await until('the new address', async () => {
        const list = cluster.server(1).status().serving ? await changing.rpc(1).listMembers({}) : undefined;
        return list?.members[id - 1]?.address === advertise;
      });
    }
    await changing.untilMembers([1], [2]);
  });

  it("a silent voter's vote goes to a new server until it returns, but never to one with the option `observer`", async () => {
    await using cleanup = new Cleanup();
    const changing = await ChangingCluster.start(cleanup, 3, { timing: { replaceAfterMs: 2_000 } });
    const { cluster } = changing;
    await cluster.kill([3]);
    await changing.run(4, { observer: true });
    await changing.run(5);
    await changing.untilMembers([1, 2, 5], [3, 4]);

    await changing.run(3);
    await changing.untilMembers([1, 2, 3], [4, 5]);
  });

  it('any server accepts a leadership transfer, even without a member list in the log', async () => {
    await using cleanup = new Cleanup();
    const changing = await ChangingCluster.start(cleanup, 3, { peerSecret: undefined, audit: { level: 'changes' } });
    const { cluster } = changing;
    const first = await cluster.untilLeader();
    const [second, third] = cluster.ids.filter((id) => id !== first) as [number, number];
    for (const attempt of [1, 2]) {
      expect((await changing.rpc(third).transferLeadership({ serverId: second })).leaderId, `${attempt}`).toBe(second);
      expect(await cluster.untilLeader()).toBe(second);
    }
    expect(cluster.log.events('audit', third)).toContainEqual(
      expect.objectContaining({ method: 'TransferLeadership', servers: [second], code: 'OK' }),
    );

    await cluster.untilUp();
    const { leaderId } = await changing.rpc(second).transferLeadership({});
    expect([first, third]).toContain(leaderId);
    expect(await cluster.untilLeader()).toBe(leaderId);
    expect(await detailOf(changing.rpc(first).transferLeadership({ serverId: 9 }))).toMatchObject({
      code: 'BAD_ARGUMENTS',
    });
    expect((await changing.rpc(leaderId).listMembers({})).membersZxid).toBe(0n);
  });
});
