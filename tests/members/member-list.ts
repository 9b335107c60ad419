import { isZklError, type Client, type ClusterMembers } from '@zkl/client-sdk';
import { until } from '../support/until.ts';

/** The member list as the leader reports it; undefined while no leader does. */
export async function leadersList({ cluster }: Client): Promise<ClusterMembers | undefined> {
  try {
    const { leaderId } = await cluster.members();
    const list = leaderId === 0 ? undefined : await cluster.members({ serverId: leaderId });
    return list?.failuresTolerated === undefined ? undefined : list;
  } catch (error) {
    if (isZklError(error)) return undefined;
    throw error;
  }
}

/**
 * Waits until the cluster has this many voters and observers, and none of them is still recovering.
 */
export async function untilMembers(client: Client, voters: number, observers = 0): Promise<ClusterMembers> {
  let last: ClusterMembers | undefined;
  const look = async (): Promise<ClusterMembers | false> => {
    const list = await leadersList(client);
    last = list ?? last;
    if (list === undefined || list.changing || !list.members.every(({ health }) => health?.counts)) return false;
    const votes = list.members.filter(({ role }) => role === 'voter').length;
    return votes === voters && list.members.length === voters + observers && list;
  };
  return until(`${voters} voters and ${observers} observers`, look).catch((cause: unknown) => {
    throw new Error(`The members are ${JSON.stringify(last?.members)}`, { cause });
  });
}
