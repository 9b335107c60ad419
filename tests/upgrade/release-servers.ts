/** Runs any release in a `ProcessCluster`, and observes it by the status call, which all have. */
import { compareDigests } from '@zkl/cli/cluster';
import { createClient, type ServerStatus } from '@zkl/client-sdk';
import type { Cleanup } from '../support/cleanup.ts';
import { untilEndpointsUp } from '../support/local-cluster.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { until } from '../support/until.ts';

/** The bundled server program of one release. */
export interface ServerProgram {
  readonly release: string;
  /** Whether this release assigns a cluster UUID, once no server of release 0.1 is left. */
  readonly namesHistory: boolean;
  readonly file: string;
}

/** Starts three servers, and waits until they serve. They get `flags` at every start. */
export async function startRelease(
  cleanup: Cleanup,
  program: ServerProgram,
  flags: readonly string[] = [],
): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.of(cleanup, 3);
  cluster.sharedFlags = flags;
  await Promise.all(cluster.ids.map((id) => startAs(cluster, id, program)));
  // Release 0.1 has no feature level to wait for.
  if (program.namesHistory) await untilEndpointsUp(cluster.endpoints);
  return cluster;
}

/**
 * Starts a server, and waits until the next may stop.
 *
 * @param wait - By default, waits until the server is in sync with the leader.
 */
export async function startAs(
  cluster: ProcessCluster,
  id: number,
  program: ServerProgram,
  wait: () => Promise<unknown> = () => untilInSync(cluster, id),
): Promise<void> {
  const server = cluster.startProgram(id, program.file);
  await wait().catch((cause: unknown) => {
    throw new Error(`Server ${id} did not come up. It wrote:\n${server.stdout}${server.stderr}`, { cause });
  });
}

function untilInSync(cluster: ProcessCluster, id: number): Promise<boolean> {
  return untilStatuses(cluster, `server ${id} to serve and be in sync`, (all) => {
    const leader = all.find(isLeader);
    const synced = leader === undefined ? [] : [leader, ...leader.peers.filter((peer) => peer.synced)];
    return synced.some(({ serverId }) => serverId === id) && all.some((own) => own.serverId === id && own.serving);
  });
}

export function leaderOf(cluster: ProcessCluster): Promise<number> {
  return untilStatuses(cluster, 'a leader', (all) => all.find(isLeader)?.serverId);
}

/** Waits until all servers report the same cluster UUID, and returns it. */
export function clusterUuidOf(cluster: ProcessCluster): Promise<string> {
  return untilStatuses(cluster, 'one cluster UUID', (all) => agreeOn('history', cluster, all) && all[0]?.history);
}

/** Waits until all servers have applied the same zxid, and compares their digests. */
export async function hasEqualStates(cluster: ProcessCluster): Promise<boolean> {
  const digests = (all: readonly ServerStatus[]) => agreeOn('appliedZxid', cluster, all) && compareDigests(all);
  return (await untilStatuses(cluster, 'digests of one zxid', digests)).equal;
}

const isLeader = ({ role, serving }: ServerStatus): boolean => role === 'leading' && serving;

const agreeOn = (field: keyof ServerStatus, { ids }: ProcessCluster, all: readonly ServerStatus[]): boolean =>
  all.length === ids.length && new Set(all.map((status) => status[field])).size === 1;

/** Polls the servers, and gives `find` the statuses of those that respond. */
async function untilStatuses<T>(
  { endpoints, clientTls }: ProcessCluster,
  what: string,
  find: (all: readonly ServerStatus[]) => T | false | undefined,
): Promise<T> {
  await using client = createClient({ endpoints, tls: clientTls, discover: false });
  return await until(what, async () => {
    const calls = endpoints.map((endpoint) => client.cluster.status({ endpoint, timeoutMs: 1_000 }));
    return find((await Promise.allSettled(calls)).flatMap((call) => (call.status === 'fulfilled' ? [call.value] : [])));
  });
}
