// Tests lost disks, old copies and copied configurations after the members have changed.
import { cp, rm, writeFile, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';
import { newAuthority } from '../tls/support.ts';
import { ChangingCluster } from './changing-cluster.ts';

/** A cluster that has grown from one server to three, with a znode `/kept`. */
async function grown(
  cleanup: Cleanup,
  options?: Parameters<typeof ChangingCluster.start>[2],
): Promise<ChangingCluster> {
  const changing = await ChangingCluster.start(cleanup, 1, options);
  await changing.cluster.client().create('/kept');
  for (const id of [2, 3]) await changing.run(id);
  await changing.untilMembers([1, 2, 3]);
  return changing;
}

async function expectDataOn({ cluster }: ChangingCluster, id: number): Promise<void> {
  expect(await cluster.client({ endpoints: [cluster.members[id]!] }).exists('/kept')).toBeTruthy();
}

describe('the first server of a grown cluster that loses its disk', () => {
  it('the server that a cluster grew from waits for its peers after losing its disk, instead of bootstrapping', async () => {
    await using cleanup = new Cleanup();
    const changing = await grown(cleanup);
    const { cluster } = changing;
    await cluster.wipe([1]);
    // The server's wait for its peers ends with the first handshake, so a long limit costs nothing.
    await changing.run(1, { initialClusterState: 'auto', dependencies: { bounds: { peers: { redialMaxMs: 5_000 } } } });
    await cluster.untilConverged();
    await expectDataOn(changing, 1);

    await cluster.kill();
    await cluster.wipe([1]);
    await changing.run(1, { initialClusterState: 'existing' });
    expect(cluster.server(1).status().notServing).toMatch(/waiting for a leader that has data/);
    for (const id of [2, 3]) await changing.run(id);
    await cluster.untilConverged();
    await expectDataOn(changing, 1);
  });

  it('the server that a cluster grew from waits after a resync with initialClusterState "existing" while the others are down', async () => {
    await using cleanup = new Cleanup();
    const changing = await grown(cleanup);
    const { cluster } = changing;
    await cluster.kill();
    const first = await changing.run(1, { initialClusterState: 'existing' });
    await first.resync({ reason: 'the test asks for it', setAside: true, damage: 'all data was moved aside' });
    await cluster.log.untilMessage('log_damaged', 'If the cluster has no other voter');
    expect(first.status().serving).toBe(false);
    for (const id of [2, 3]) await changing.run(id);
    await cluster.untilConverged();
    await expectDataOn(changing, 1);
  });

  it('the server that a cluster grew from rejects clients if it bootstrapped again and the other members return', async () => {
    await using cleanup = new Cleanup();
    const changing = await grown(cleanup);
    const { cluster } = changing;
    await cluster.kill();
    await cluster.wipe([1]);
    await (
      await changing.run(1, { initialClusterState: 'auto' })
    ).ready;
    await Promise.all([2, 3].map((id) => changing.run(id)));
    await cluster.log.untilMessage('claimed', 'set initialClusterState to "existing"');
    expect(cluster.server(1).status().serving).toBe(false);
    await expectDataOn(changing, 2);
  });
});

it('removed initial members without data return through a leader that they do not know', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 3);
  const { cluster } = changing;
  await cluster.client().create('/kept');
  await changing.run(4);
  await changing.untilMembers([1, 2, 3], [4]);
  await changing.rpc(1).removeMembers({ serverIds: [2, 3] });
  await changing.run(5);
  await changing.untilMembers([1, 4, 5]);
  await changing.rpc(1).transferLeadership({ serverId: 4 });
  await cluster.wipe([2, 3]);
  await Promise.all([2, 3].map((id) => changing.run(id)));
  await changing.untilMembers([1, 2, 3, 4, 5]);
  await expectDataOn(changing, 3);
});

it('a removed server returns only after the new owner of its id is removed', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 3);
  const { cluster } = changing;
  await cluster.client().create('/kept');
  await cluster.untilConverged();
  await cluster.kill([3]);
  await changing.rpc(1).removeMembers({ serverIds: [3] });
  await changing.run(4, { serverId: 3 });
  await changing.untilMembers([1, 2, 3]);
  await cluster.kill([4]);

  const former = await changing.run(3);
  await cluster.log.untilMessage('announce_failed', 'The id is in use');
  expect(former.status().serving).toBe(false);
  await changing.rpc(1).removeMembers({ serverIds: [3] });
  await changing.untilMembers([1, 2, 3]);
  await expectDataOn(changing, 3);
});

it('an old copy of a data directory is detected by a leader that joined after the copy was made', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 3);
  const { cluster } = changing;
  await cluster.stop([3]);
  await cp(cluster.path(3), cluster.path('copy'), { recursive: true });
  for (const id of [3, 4, 5]) await changing.run(id);
  await changing.untilMembers([1, 2, 3, 4, 5]);
  await changing.rpc(4).transferLeadership({ serverId: 4 });
  await changing.rpc(4).removeMembers({ serverIds: [1] });
  await cluster.kill([1]);
  await cluster.client({ endpoints: [cluster.members[4]!] }).create('/kept');
  await cluster.untilConverged();

  // A restart erases what server 2, the only peer that the copy can ask, remembers.
  await cluster.kill([3]);
  await changing.run(2);
  await rm(cluster.path(3), { recursive: true });
  await cp(cluster.path('copy'), cluster.path(3), { recursive: true });
  await changing.run(3);
  await cluster.log.untilLoggedBy('older_copy', 3);
  expect([4, 5]).toContain(cluster.log.events('older_copy', 3)[0]!['peer']);
  await cluster.untilConverged();
  await expectDataOn(changing, 3);
});

describe('a server that joins', () => {
  it("a joining server cannot take a stopped member's id, or use a directory with other files", async () => {
    await using cleanup = new Cleanup();
    const changing = await grown(cleanup);
    const { cluster } = changing;
    await cluster.kill([3]);
    await expect(changing.run(4, { serverId: 3 })).rejects.toThrow(/a server without its data cannot move it/);
    await mkdir(cluster.path(4), { recursive: true });
    await writeFile(join(cluster.path(4), 'notes.txt'), '');
    await expect(changing.run(4)).rejects.toMatchObject({ code: 'DATA_FOLDER_FOREIGN' });
    expect((await changing.rpc(1).listMembers({})).members.map(({ address }) => address)).toEqual(
      cluster.endpoints.slice(0, 3),
    );

    await cluster.wipe([3]);
    expect((await changing.run(3)).status().serverId).toBe(3);
    await cluster.untilConverged();
  });

  it('a joining server needs a trusted certificate for the address that it advertises', async () => {
    await using cleanup = new Cleanup();
    const [ours, other] = [await newAuthority(cleanup), await newAuthority(cleanup)];
    const modes = { mode: 'optional', peers: 'required' } as const;
    const changing = await ChangingCluster.start(cleanup, 1, { tls: { ...(await ours.server()), ...modes } });
    const { cluster } = changing;
    await expect(changing.run(2, { tls: { mode: 'off' } })).rejects.toThrow(/TLS/);
    await expect(changing.run(2, { tls: { ...(await other.server()), ...modes } })).rejects.toThrow(/not trusted/);
    await expect(changing.run(2, { peerSecret: 'the secret of other servers' })).rejects.toThrow(/peer secret/);

    let stop: (() => Promise<void>) | undefined;
    const misnamed = changing.run(2, {
      tls: { ...(await ours.server(['db9.example'])), ...modes },
      advertise: `127.0.0.1:${await freePort()}`,
      dependencies: { onAddressWait: (how) => (stop = how) },
    });
    await cluster.log.untilMessage('waits_to_join', 'db9.example');
    await until('a way to stop the server', () => stop !== undefined);
    await Promise.all([expect(misnamed).rejects.toThrow('stopped before it joined'), stop!()]);
    expect((await changing.rpc(1).listMembers({})).membersZxid).toBe(0n);

    for (const id of [2, 3]) await changing.run(id);
    await changing.untilMembers([1, 2, 3]);
    expect(cluster.log.events('peers_in_clear_text')).toEqual([]);
  });
});
