import type { ClusterMembers } from '@zkl/client-sdk';

/** The newest of the member lists that the servers of one cluster report. */
export function newestList(
  reports: readonly { readonly memberList?: ClusterMembers | undefined }[],
): ClusterMembers | undefined {
  const lists = reports.flatMap(({ memberList }) => memberList ?? []);
  return lists.sort((a, b) => Number(b.membersZxid - a.membersZxid))[0];
}

/** The newest member list, if the members have ever changed. Until then, all servers vote. */
export function changedList(reports: Parameters<typeof newestList>[0]): ClusterMembers | undefined {
  const list = newestList(reports);
  return list?.membersZxid === 0n ? undefined : list;
}

export function voterIdsOf({ members }: ClusterMembers): number[] {
  return members.filter(({ role }) => role === 'voter').map(({ serverId }) => serverId);
}
