import { cp, rm } from 'node:fs/promises';
import { createClient } from '@zkl/client-sdk';
import type { LogStore } from '@zkl/consensus';
import { openDataFolder } from '@zkl/log-store';
import type { ZklServer } from '@zkl/server';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { type Cluster, planCluster, quickExit, type TestServerOptions } from '../../support/cluster.ts';
import { NEVER_MS, PATIENCE_MS, until } from '../../support/until.ts';

/** Starts a cluster although an initial member is missing. */
const BY_MAJORITY = { initialClusterState: 'always' } as const;

/** Copies the data directory of a stopped server, or puts such a copy back. */
async function copy(cluster: Cluster, from: number | string, to: number | string): Promise<void> {
  await rm(cluster.path(to), { recursive: true, force: true });
  await cp(cluster.path(from), cluster.path(to), { recursive: true });
}

async function write(cluster: Cluster, path: string): Promise<void> {
  await using client = cluster.client({ timeoutMs: PATIENCE_MS });
  await client.create(path, path);
}

/** Starts a server that reads its log only once `mayRead` resolves, as if the log were long. */
function startSlowly(cluster: Cluster, id: number, mayRead: Promise<void>): Promise<ZklServer> {
  const openStore = async (): Promise<LogStore> => {
    const store = await openDataFolder(cluster.path(id), { serverId: id, clusterId: 'zkl' });
    const open = store.open.bind(store);
    store.open = () => mayRead.then(open);
    return store;
  };
  return cluster.start(id, { dependencies: { openStore } });
}

/** Starts a server, and resolves with the error with which it fails to start or exits. */
async function exitOf(cluster: Cluster, id: number, options?: TestServerOptions): Promise<unknown> {
  return cluster.start(id, options).then(
    (server) => server.failed,
    (error: unknown) => error,
  );
}

function isListening(cluster: Cluster, id: number): Promise<boolean> {
  return fetch(`${cluster.url(id)}/metrics`, { method: 'HEAD' }).then(
    () => true,
    () => false,
  );
}

describe.concurrent('servers with data from different clusters', () => {
  it('a server whose data directory predates a re-creation of the cluster does not join', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, quickExit());
    await cluster.serve([1, 2, 3]);
    await write(cluster, '/old');
    await cluster.untilConverged([1, 2, 3]);
    await cluster.stop([1, 2, 3]);
    await cluster.wipe([1, 2]);
    await cluster.serve([1, 2], BY_MAJORITY);
    await write(cluster, '/new');
    const end = await exitOf(cluster, 3);
    expect(end).toMatchObject({ code: 'CONFIGURATION' });
    expect(String(end)).toMatch(/cluster UUID [0-9a-f]{8} up to .*"zkl-server restore".*wrong data with an empty/);
    await cluster.wipe([3]);
    await cluster.serve([3]);
    await cluster.untilConverged([1, 2, 3]);
  });

  it('a server started from an older copy of its data directory is detected and repaired', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, quickExit());
    await cluster.serve([1, 2, 3]);
    await write(cluster, '/a');
    await cluster.untilConverged([1, 2, 3]);
    await cluster.stop([3]);
    await copy(cluster, 3, 'copy');
    await cluster.serve([3]);
    await write(cluster, '/b');
    await cluster.untilConverged([1, 2, 3]);
    await cluster.stop([3]);
    await copy(cluster, 'copy', 3);
    await cluster.serve([3]);
    expect(cluster.log.events('older_copy', 3)).not.toEqual([]);
    await cluster.untilConverged([1, 2, 3]);
    expect(cluster.log.events('log_repaired', 3)).not.toEqual([]);
  });

  it('servers with empty disks do not create a new cluster while another server is still reading its log', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, quickExit());
    await cluster.serve([1, 2, 3]);
    await write(cluster, '/a');
    await cluster.untilConverged([1, 2, 3]);
    await cluster.stop([1, 2, 3]);
    await copy(cluster, 3, 'copy');
    await cluster.wipe([2, 3]);
    let read = (): void => undefined;
    const slow = startSlowly(cluster, 1, new Promise((resolve) => (read = resolve)));
    await until('its port', () => isListening(cluster, 1));
    const others = [2, 3].map((id) => cluster.start(id));
    await cluster.log.untilLoggedBy('waits_for_data', 2, 3);
    read();
    await Promise.all([slow, ...others]);
    // One server with data and two without are not a quorum, so restore the disk of server 3.
    await cluster.stop([3]);
    await copy(cluster, 'copy', 3);
    await cluster.serve([3]);
    await cluster.untilConverged([1, 2, 3]);
    await using client = createClient({ endpoints: Object.values(cluster.members) });
    expect(await client.exists('/a')).toBeTruthy();
  });

  it('a server exits instead of joining if the same epoch was started twice with different writes', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, quickExit());
    await cluster.serve([1, 2, 3]);
    await write(cluster, '/a');
    await cluster.untilConverged([1, 2, 3]);
    await cluster.stop([1, 2, 3]);
    await copy(cluster, 1, 'copy');
    await cluster.serve([1, 2]);
    await write(cluster, '/one');
    await cluster.stop([1, 2]);
    // Roll server 1 back while no running server knows about the last epoch.
    await copy(cluster, 'copy', 1);
    await cluster.serve([1, 3]);
    await write(cluster, '/other');
    const end = await exitOf(cluster, 2);
    expect(end).toMatchObject({ code: 'CONFIGURATION' });
    expect(String(end)).toMatch(/epoch \d+ was started twice.*Keep both data directories/);
  });
});

describe.concurrent('new servers', () => {
  it('new servers with different member lists form no cluster, even across restarts, until the lists match', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 5, quickExit());
    const members = Object.fromEntries([1, 2, 3].map((id) => [id, cluster.members[id]!]));
    await Promise.all([1, 2].map((id) => cluster.start(id, { members })));
    await cluster.stop([2]);
    await cluster.start(3);
    await cluster.log.untilLoggedBy('begins_nothing', 1);
    await cluster.stop([3]);
    await cluster.start(2, { members });
    await cluster.log.untilLoggedBy('peer_refused', 1);
    await cluster.stop([1]);
    // The server remembers the conflicting member list after a restart.
    cluster.log.clear();
    await cluster.start(1, { members });
    await cluster.log.untilLoggedBy('peer_refused', 1);
    expect(cluster.log.events('serving')).toEqual([]);
    await cluster.start(3, { members });
    await cluster.log.untilLoggedBy('serving', 1, 2, 3);
  });

  it('a new standalone server serves nothing and exits if a running cluster lists it as a member', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, quickExit());
    await cluster.serve([1, 2], BY_MAJORITY);
    const held = quickExit(NEVER_MS);
    const alone = await cluster.start(3, { ...held, members: { 3: cluster.members[3]! } });
    await cluster.log.untilLoggedBy('claimed', 3);
    await using client = createClient({ endpoints: [cluster.members[3]!], timeoutMs: 1_000, discover: false });
    // On a busy machine a call may time out before it has any response.
    await expect
      .poll(() => client.create('/lock', '').catch(String), { timeout: PATIENCE_MS })
      .toMatch(/a cluster with the members 1, 2, 3 lists it as a member/);
    expect(alone.status().serving).toBe(false);
    held.dependencies.bounds.identity.exitAfterMs = 500;
    expect(await alone.failed).toMatchObject({ code: 'CONFIGURATION' });
    await write(cluster, '/a');
  });

  it('empty servers that have seen a peer with data form no new cluster after that peer stops', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, quickExit());
    await cluster.serve([1, 2, 3]);
    await write(cluster, '/a');
    await cluster.untilConverged([1, 2, 3]);
    await cluster.stop([1, 2, 3]);
    await cluster.wipe([1, 2]);
    cluster.log.clear();
    await Promise.all([1, 2, 3].map((id) => cluster.start(id)));
    await cluster.log.untilLoggedBy('begins_nothing', 1, 2);
    await cluster.stop([1, 2, 3]);
    await Promise.all([1, 2].map((id) => cluster.start(id)));
    await until('they refuse each other', () => cluster.log.events('peer_refused').length > 0);
    expect(cluster.log.events('serving')).toEqual([]);
    // Follow the documented recovery for when two of three servers have lost their data.
    await cluster.stop([1, 2]);
    await cluster.wipe([1]);
    await Promise.all([cluster.start(3), cluster.start(1, { initialClusterState: 'always' })]);
    await cluster.log.untilLoggedBy('serving', 1, 3);
    await cluster.start(2);
    await cluster.untilConverged([1, 2, 3]);
  });
});

describe.concurrent('empty servers that start before the server with data', () => {
  it('empty servers that start before the server with data do not create a new cluster', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, quickExit());
    await cluster.serve([1, 2, 3]);
    await write(cluster, '/a');
    await cluster.untilConverged([1, 2, 3]);
    await cluster.stop([1, 2, 3]);
    await cluster.wipe([1, 2]);
    cluster.log.clear();
    await Promise.all([1, 2].map((id) => cluster.start(id)));
    await cluster.start(3);
    await cluster.log.untilLoggedBy('begins_nothing', 1, 2);
    expect(cluster.log.events('serving')).toEqual([]);
  });
});

describe.concurrent('servers with conflicting configurations', () => {
  it('a server keeps running when another cluster lists its address by mistake', async () => {
    await using cleanup = new Cleanup();
    const [cluster, other] = [await planCluster(cleanup, 3, quickExit()), await planCluster(cleanup, 3, quickExit())];
    await cluster.serve([1, 2, 3]);
    const members = { ...other.members, 3: cluster.members[3]! };
    const others = await Promise.all([1, 2].map((id) => other.start(id, { ...BY_MAJORITY, members })));
    await Promise.all(others.map((server) => server.ready));
    await cluster.log.untilLoggedBy('peer_refused', 3);
    for (let round = 0; round < 5; round += 1) {
      await cluster.stop([3]);
      await cluster.serve([3]);
    }
    await cluster.untilConverged([1, 2, 3]);
  });

  it('a server with a different limit exits and names both values, while the others keep serving', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, quickExit());
    await cluster.serve([1, 2], BY_MAJORITY);
    const end = await exitOf(cluster, 3, { limits: { valueBytesMax: 2_048 } });
    expect(end).toMatchObject({ code: 'CONFIGURATION' });
    expect(String(end)).toMatch(/limits\.valueBytesMax is 2048 on server 3 and 1048576 on server [12]/);
    await write(cluster, '/a');
  });

  it('a member that is restarted with only itself in its member list does not serve alone', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, quickExit());
    await cluster.serve([1, 2, 3]);
    await cluster.stop([3]);
    const end = await exitOf(cluster, 3, { members: { 3: cluster.members[3]! } });
    expect(end).toMatchObject({ code: 'CONFIGURATION' });
    expect(String(end)).toMatch(/members 1, 2, 3, but the option members lists 3/);
  });

  it.each([
    { first: [3, 4, 5], list: [1, 2, 3, 4, 5], late: 1, other: [1, 2, 3] },
    { first: [1, 2], list: [1, 2, 3], late: 3, other: [1, 2, 3, 4, 5] },
  ])(
    'a server with member list $other cannot join servers $first, which have the list $list',
    async ({ first, list, late, other }) => {
      await using cleanup = new Cleanup();
      const cluster = await planCluster(cleanup, 5, quickExit());
      const members = (ids: number[]) => Object.fromEntries(ids.map((id) => [id, cluster.members[id]!]));
      const servers = await Promise.all(
        first.map((id) => cluster.start(id, { ...BY_MAJORITY, members: members(list) })),
      );
      await Promise.all(servers.map((server) => server.ready));
      const end = await exitOf(cluster, late, { members: members(other) });
      expect(end).toMatchObject({ code: 'CONFIGURATION' });
      expect(String(end)).toContain(`server ${late} has the members ${other.join(', ')}`);
      expect(servers.every((server) => server.status().serving)).toBe(true);
    },
  );
});
