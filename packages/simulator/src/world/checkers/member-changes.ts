import type { MemberList } from '@zkl/consensus';
import type { WorldChecker, WorldView } from '../checker.ts';
import { describeList } from '../member-list-tracker.ts';

/**
 * No two data directories have the same server id. The cluster does not lower the number of voters
 * unless one is removed or has shut down, and does not promote a member that wants no vote.
 */
export function memberChanges(world: WorldView): WorldChecker {
  const { lists, servers } = world;
  if (lists === undefined) return {};
  return {
    onOpened: (server) => {
      const other = servers.find((one) => one !== server && one.storedId === server.storedId);
      if (other === undefined) return;
      world.violate('one-server-per-id', `machines ${other.id} and ${server.id} are server ${server.storedId}`);
    },
    onApplied: (_server, { members }, _state, isNew) => {
      const fault = isNew && members !== undefined ? faultOf(members, lists.stoppedIds) : undefined;
      if (fault !== undefined) world.violate('votes-are-kept', `${fault}: ${describeList(members!)}`);
    },
  };
}

function faultOf(
  { voters: [old = [], next], members, removed }: MemberList,
  stoppedIds: ReadonlySet<number>,
): string | undefined {
  if (next === undefined) return undefined;
  const excused = old.filter((id) => removed.includes(id) || (stoppedIds.has(id) && !next.includes(id)));
  if (next.length < old.length - excused.length) return 'there are fewer voters, and nobody asked for that';
  const isForced = members.some(({ id, wantsVote }) => !wantsVote && next.includes(id) && !old.includes(id));
  return isForced ? 'an observer that wants no vote is promoted' : undefined;
}
