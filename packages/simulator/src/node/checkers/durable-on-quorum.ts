import { endOf, formatZxid, type ServerId } from '@zkl/consensus';
import type { NodeCheckerFactory } from '../checker.ts';

/**
 * When a block is applied for the first time, it is on the disks of a quorum, as far as their
 * stores have reported. A joint member list needs a majority of both voter sets. The blocks after
 * it need only the new set, because the leader may have logged the final list before they commit.
 */
export const durableOnQuorum: NodeCheckerFactory = (world) => {
  let voters = world.initialVoters;
  return {
    onApplied: (server, block, _results, _digest, isNew) => {
      if (!isNew) return;
      const sets = block.members?.voters ?? [voters];
      voters = sets.at(-1)!;
      const holders = world.servers.filter(({ durable }) => durable.holds(endOf(block))).map(({ id }) => id);
      const isMajority = (set: readonly ServerId[]): boolean =>
        2 * set.filter((id) => holders.includes(id)).length > set.length;
      if (sets.every(isMajority)) return;
      const where = holders.length === 0 ? 'nowhere' : `on ${holders.join(', ')} only`;
      world.violate(
        'durable-on-quorum',
        `server ${server.id} applied ${formatZxid(endOf(block))}, which is durable ${where}; the voters are ${JSON.stringify(sets)}`,
      );
    },
  };
};
