import { isZklError, type CallOptions, type Client, type ClusterMembers } from '@zkl/client-sdk';

/**
 * Returns the leader's member list, or else `list`. If `list` names no leader, all other members
 * are asked: a server that is cut off or has a bad disk has no leader, although the cluster has
 * one.
 */
export async function preferLeadersList(
  cluster: Pick<Client['cluster'], 'members'>,
  list: ClusterMembers,
  options: CallOptions,
): Promise<ClusterMembers> {
  const ask = (serverId: number): Promise<ClusterMembers> =>
    cluster.members({ ...options, serverId }).catch((error: unknown) => {
      if (!isZklError(error) || error.code === 'ABORTED') throw error;
      return list;
    });
  if (list.leaderId !== 0) return list.leaderId === list.serverId ? list : ask(list.leaderId);
  const others = list.members.filter(({ serverId }) => serverId !== list.serverId);
  const lists = await Promise.all(others.map(({ serverId }) => ask(serverId)));
  const led = lists.filter(({ leaderId }) => leaderId !== 0).sort((a, b) => b.epoch - a.epoch);
  return led.find(({ serverId }) => serverId === led[0]?.leaderId) ?? led[0] ?? list;
}
