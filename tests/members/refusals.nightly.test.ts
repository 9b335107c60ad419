// Tests the membership changes that the cluster must refuse, and its error messages.
import { LevelPlan } from '@zkl/protocol';
import { expect, it } from 'vitest';
import { detailOf, serverDeadline } from '../server/clients.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { ChangingCluster, PEER_SECRET } from './changing-cluster.ts';

it('no server can join a cluster that has no peer secret, or a different one', async () => {
  await using cleanup = new Cleanup();
  for (const peerSecret of [undefined, 'the secret of other servers']) {
    const changing = await ChangingCluster.start(cleanup, 1, { peerSecret });
    await expect(changing.run(2, { peerSecret: PEER_SECRET })).rejects.toThrow(/secret/);
    expect((await changing.rpc(1).listMembers({})).membersZxid).toBe(0n);
  }
});

it('the first server of a grown cluster does not restart without the peer secret', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 1);
  await changing.run(2);
  await changing.untilMembers([1], [2]);
  await expect(changing.run(1, { peerSecret: undefined })).rejects.toThrow(
    "server 2 joined this cluster, so this server needs the cluster's peer secret",
  );
});

it('an upgraded cluster changes no members until it is at feature level 3', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 1, { dependencies: { levelMax: 2 } });
  const upgraded = { dependencies: {} };
  await (
    await changing.run(1, upgraded)
  ).ready;
  await expect(changing.run(2, upgraded)).rejects.toThrow(/feature level 3.*"zkl level --now"/);

  await changing.rpc(1).planLevel({ plan: LevelPlan.NOW });
  await changing.run(2, upgraded);
  await changing.untilMembers([1], [2]);
});

it('no server can join while a member has a wildcard address', async () => {
  await using cleanup = new Cleanup();
  const port = await freePort();
  await startServer(cleanup, { members: { 1: `0.0.0.0:${port}` }, host: '127.0.0.1', port, peerSecret: PEER_SECRET });
  const joining = startServer(cleanup, { join: `127.0.0.1:${port}`, port: await freePort(), peerSecret: PEER_SECRET });
  await expect(joining).rejects.toThrow(`cannot connect to 0.0.0.0:${port}. Set advertise on server 1`);
});

it('a removal is refused if it leaves no voter, or no majority of the remaining voters', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 3);
  const leader = await changing.cluster.untilLeader();
  const [down, other] = changing.cluster.ids.filter((id) => id !== leader) as [number, number];
  const rpc = changing.rpc(leader);
  for (const serverIds of [[], [0], [1, 2, 3]])
    expect(await detailOf(rpc.removeMembers({ serverIds }))).toMatchObject({ code: 'BAD_ARGUMENTS' });

  await changing.cluster.kill([down]);
  await expect(rpc.removeMembers({ serverIds: [other] }, serverDeadline(1_500))).rejects.toThrow(
    /majority of .*voters/,
  );
  await rpc.removeMembers({ serverIds: [other, down] });
  await changing.untilMembers([leader]);
  await expect(changing.cluster.server(leader).leave()).rejects.toMatchObject({
    name: 'LeaveError',
    code: 'BAD_ARGUMENTS',
    outcome: 'rejected',
  });
});
