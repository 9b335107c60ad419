import { endOf, formatZxid, type ServerId } from '@zkl/consensus';
import { keyOf } from '../../shared/zxid-key.ts';
import type { WorldChecker, WorldView } from '../checker.ts';
import { describeList, isMajority } from '../member-list-tracker.ts';

/** A block is applied only after a majority of each voter set in effect has stored it. */
export function durableOnQuorum(world: WorldView): WorldChecker {
  const { lists, servers } = world;
  if (lists === undefined) return {};
  /** The servers that have stored each block. A disk that is lost later still counts here. */
  const holders = new Map<number, (ServerId | undefined)[]>();
  return {
    onWritten: ({ storedId }, { blocks }) => {
      for (const key of blocks.map((block) => keyOf(endOf(block))))
        holders.set(key, [...(holders.get(key) ?? []), storedId]);
    },
    onApplied: (_server, block, _state, isNew) => {
      if (!isNew) return;
      const end = endOf(block);
      const found = servers.filter(({ durable }) => durable.holds(end)).map(({ storedId }) => storedId);
      const ids = [...(holders.get(keyOf(end)) ?? []), ...found];
      // After a joint list, the final list may already be in the log, and then it alone counts.
      const sets = block.members?.voters ?? lists.committed.voters.slice(-1);
      if (sets.every((set) => isMajority(set, ids))) return;
      const where = [...new Set(ids)].join(' ');
      world.violate('durable-on-quorum', `${formatZxid(end)} is on [${where}], with ${describeList(lists.committed)}`);
    },
  };
}
