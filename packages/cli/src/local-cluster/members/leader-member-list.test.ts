import type { ClusterMembers } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import { preferLeadersList } from './leader-member-list.ts';

test.each([
  [[3, 3, 3], 3],
  [[0, 3, 3], 3],
  [[0, 0, 0], 1],
])('if the servers name the leaders %j, the list of server %i is used', async (leaders, expected) => {
  const members = [1, 2, 3].map((serverId) => ({ serverId }));
  const listOf = (serverId = 1): ClusterMembers =>
    ({ serverId, leaderId: leaders[serverId - 1], epoch: 1, members }) as unknown as ClusterMembers;
  const list = await preferLeadersList(
    { members: (options) => Promise.resolve(listOf(options?.serverId)) },
    listOf(),
    {},
  );
  expect(list.serverId).toBe(expected);
});
