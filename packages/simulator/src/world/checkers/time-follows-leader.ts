import { endOf, formatZxid } from '@zkl/consensus';
import { LEVEL_OF_CLOCK_STEPS } from '@zkl/wire/internal';
import type { WorldChecker, WorldView } from '../checker.ts';

/** From feature level 6 on, writes get the time of the leader's clock, also after it went back. */
export function timeFollowsLeader(world: WorldView): WorldChecker {
  let latestMs = 0;
  return {
    onApplied: (server, block, state, isNew) => {
      latestMs = Math.max(latestMs, block.timeMs);
      if (state.rules.level < LEVEL_OF_CLOCK_STEPS || block.timeMs === 0 || server.isDiverging) return;
      if (isNew && block.timeMs < latestMs) world.count('blocks after a clock went back');
      if (state.timeMs === block.timeMs) return;
      const at = formatZxid(endOf(block));
      world.violate(
        'time-follows-leader',
        `server ${server.id} has the time ${state.timeMs} at ${at}, but the leader's clock was ${block.timeMs}`,
      );
    },
  };
}
