import { endOf, formatZxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { WorldChecker, WorldView } from '../checker.ts';
import type { WorldServer } from '../server.ts';

/**
 * After each block and each restored snapshot, a server's state has the same digest as the
 * committed log. A server that was made to diverge is exempt until it has been repaired.
 */
export function equalReplicas(world: WorldView): WorldChecker {
  const compare = (server: WorldServer, state: ZnodeStateMachine): void => {
    const expected = world.committed.digestAt(state.appliedZxid);
    const differs = state.appliedZxid.counter > 0 && expected !== state.digest;
    const isExpected = server.isDiverging || server.differs;
    server.differs = differs && isExpected;
    if (!differs || isExpected) return;
    const at = formatZxid(state.appliedZxid);
    world.violate(
      'equal-replicas',
      `server ${server.id} has digest ${state.digest} at ${at}, the history ${expected ?? 'none'}`,
    );
  };
  return {
    onApplied: (server, block, state) => {
      if (world.committed.blockAt(endOf(block)) === undefined) {
        const at = formatZxid(endOf(block));
        world.violate(
          'equal-replicas',
          `server ${server.id} applies a block to ${at} that does not follow on the history`,
        );
      } else compare(server, state);
    },
    onRestored: compare,
  };
}
