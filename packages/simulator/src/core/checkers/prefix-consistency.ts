import { endOf, formatZxid } from '@zkl/consensus';
import type { Checker, CoreView } from '../checker.ts';
import { Violation } from '../../shared/violation.ts';

/**
 * Agreement and total order: of the blocks that any two servers have applied, one sequence is a
 * prefix of the other. A snapshot represents exactly the prefix up to its zxid.
 */
export function prefixConsistency(world: CoreView): Checker {
  const name = 'prefix-consistency';
  return {
    name,
    onApply: (server, block, position) => {
      const known = world.committed.blocks[position - 1];
      if (known === undefined || known === block) return;
      const [there, here] = [formatZxid(endOf(known)), formatZxid(endOf(block))];
      throw new Violation(
        name,
        `block ${position} of the history is ${there}, and server ${server.id} applies ${here} of leader ${block.leader}`,
      );
    },
    onRestored: (server, zxid, position) => {
      const known = world.committed.positionOf(zxid);
      if (known === position) return;
      throw new Violation(
        name,
        `server ${server.id} restores block ${position} at ${formatZxid(zxid)}, which is ${known ?? 'unknown'}`,
      );
    },
  };
}
