import { endOf, formatZxid, type ServerId } from '@zkl/consensus';
import type { NodeCheckerFactory } from '../checker.ts';

/** In the committed log, the voters change only by joint consensus: old, old and new, new. */
export const votersChangeJointly: NodeCheckerFactory = (world) => {
  let before: readonly (readonly ServerId[])[] = [world.initialVoters];
  return {
    onApplied: (_server, block, _results, _digest, isNew) => {
      if (!isNew || block.members === undefined) return;
      const after = block.members.voters;
      if (before.at(-1)!.join() !== after[0]!.join() || (before.length > 1 && after.length > 1)) {
        const change = `${JSON.stringify(before)} become ${JSON.stringify(after)}`;
        world.violate('voters-change-jointly', `at ${formatZxid(endOf(block))} the voters ${change}`);
      }
      before = after;
    },
  };
};
