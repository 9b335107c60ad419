import { startProcessCluster, type ProcessCluster } from '@zkl/cli/cluster';
import { createClient, type Client } from '@zkl/client-sdk';
import { Cleanup } from './cleanup.ts';
import { PATIENCE_MS } from './until.ts';
import { untilUp, type MemberState } from './up.ts';

/**
 * Starts the product's own local cluster, which `zkl --folder` can manage, and waits until it is
 * up. `startProcessCluster` alone resolves as soon as all servers serve.
 */
export async function startLocalCluster(options: Parameters<typeof startProcessCluster>[0]): Promise<ProcessCluster> {
  const cluster = await startProcessCluster(options);
  try {
    await untilEndpointsUp(cluster.endpoints);
    return cluster;
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
}

/** Waits until all servers of a cluster without TLS or a policy are up, as `up.ts` defines it. */
export async function untilEndpointsUp(endpoints: readonly string[]): Promise<void> {
  await using cleanup = new Cleanup();
  const clients = endpoints.map((endpoint) =>
    cleanup.use(createClient({ endpoints: [endpoint], discover: false, timeoutMs: PATIENCE_MS })),
  );
  await untilUp(() => statesOf(clients));
}

async function statesOf(clients: readonly Client[]): Promise<MemberState[]> {
  const reports = await Promise.all(clients.map(({ cluster }) => Promise.all([cluster.status(), cluster.level()])));
  const leader = reports.find(([{ role, serving }]) => role === 'leading' && serving)?.[0];
  const synced = leader === undefined ? [] : [leader, ...leader.peers.filter((peer) => peer.synced)];
  return reports.map(([{ serverId, serving }, { level, members }]) => ({
    id: serverId,
    servesAndVotes: serving && synced.some((voter) => voter.serverId === serverId),
    featureLevel: level,
    enforcesPolicy: false,
    peers: members.filter((peer) => peer.serverId !== serverId).map((peer) => ({ ...peer, id: peer.serverId })),
  }));
}
