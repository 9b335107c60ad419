import { rm } from 'node:fs/promises';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { type Client, createClient } from '@zkl/client-sdk';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startLocalCluster } from '../../support/local-cluster.ts';
import { temporaryFolder, zkl } from '../run-zkl.ts';

type Folder = Awaited<ReturnType<typeof temporaryFolder>>;

/** Tests what `cluster restart` reports about the log of a restarted server. */
describe('restarting a server of a local cluster', () => {
  let folder: Folder;
  let cluster: ProcessCluster;
  let client: Client;
  beforeAll(async () => {
    folder = await temporaryFolder();
    cluster = await startLocalCluster({ size: 3, folder: folder.path });
    client = createClient({ endpoints: cluster.endpoints });
    await client.create('/written');
  });
  afterAll(async () => {
    await client.close();
    await cluster[Symbol.asyncDispose]();
    await folder[Symbol.asyncDispose]();
  });

  const write = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) await client.set('/written', String(i));
  };

  const follower = async (): Promise<number> => {
    await cluster.serving();
    const { id } = await cluster.leader();
    return cluster.members.find((member) => member.id !== id)!.id;
  };

  /** Kills a follower once it has stored the leader's whole log. Returns its last zxid. */
  const killWithEnd = async (id: number): Promise<bigint> => {
    let end = 0n;
    const isDurable = async (): Promise<boolean> => {
      const leading = (await cluster.status()).find(({ status }) => status?.role === 'leading')?.status;
      end = leading?.lastLoggedZxid ?? 0n;
      return end > 0n && leading?.peers.find(({ serverId }) => serverId === id)?.durableZxid === end;
    };
    await expect.poll(isDurable, { timeout: 30_000 }).toBe(true);
    await cluster.kill(id);
    return end;
  };

  test("`cluster restart` reports the server's last zxid, as a command and in the shell", async () => {
    for (const how of ['command', 'shell']) {
      const id = await follower();
      await write(5);
      const end = await killWithEnd(id);
      await write(3);
      const words = ['--folder', folder.path, '--json'];
      const run =
        how === 'shell'
          ? await zkl(words, { stdin: `cluster restart ${id}\n` })
          : await zkl(['cluster', 'restart', String(id), ...words]);
      const told = run.json().find(({ command }) => command === 'cluster restart');
      expect(told).toMatchObject({ server: id, serving: true, ownLogEnd: `0x${end.toString(16)}`, bySnapshot: false });
    }
  });

  test('`cluster restart` says how many writes the server has missed', async () => {
    const id = await follower();
    const end = await killWithEnd(id);
    await write(4);
    const { stdout } = await zkl(['cluster', 'restart', String(id), '--folder', folder.path]);
    expect(stdout).toContain(`its own log ends at 0x${end.toString(16)} (`);
    expect(stdout).toContain('the leader sends it the 4 writes that it missed');
  });

  test('`cluster restart` reports a server that completes a majority as serving', async () => {
    await cluster.serving();
    for (const id of [1, 2]) await cluster.kill(id);
    await expect.poll(async () => (await cluster.status()).some(({ status }) => status?.serving)).toBe(false);
    const { stdout } = await zkl(['cluster', 'restart', '--folder', folder.path]);
    expect(stdout).not.toContain('waits for a majority');
    expect(stdout.match(/server \d has caught up/g)).toEqual(['server 1 has caught up', 'server 2 has caught up']);
    const times = [...stdout.matchAll(/^ *(\d+) ms /gm)].map(([, ms]) => Number(ms));
    expect(times).toHaveLength(4);
    expect(times).toEqual(times.toSorted((a, b) => a - b));
  });

  test('`cluster restart` reports an empty log for a server that lost its disk', async () => {
    const id = await follower();
    await killWithEnd(id);
    await rm(cluster.member(id).dataFolder, { recursive: true });
    const run = await zkl(['cluster', 'restart', String(id), '--folder', folder.path, '--json']);
    expect(run.json()).toEqual([expect.objectContaining({ server: id, serving: true, ownLogEnd: '0x0' })]);
  });
});
