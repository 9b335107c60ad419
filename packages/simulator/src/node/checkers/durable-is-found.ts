import { compareZxid, formatZxid } from '@zkl/consensus';
import type { NodeCheckerFactory } from '../checker.ts';

/**
 * After a restart, a store recovers all blocks and epochs that it had reported as durable. If its
 * disk was corrupted, it may report damage instead. `MisdirectedWrite` describes the one write that
 * it may lose without noticing.
 */
export const durableIsFound: NodeCheckerFactory = (world) => ({
  onOpened: (server, { lastZxid, hardState, damage }) => {
    const { durable, damagedInRun } = server;
    if (damage !== undefined || (damagedInRun !== undefined && hardState.acceptedEpoch === 0)) return;
    const floor = durable.floor ?? durable.last;
    if (compareZxid(lastZxid, floor) < 0) {
      const message = `server ${server.id} finds its log up to ${formatZxid(lastZxid)}, and ${formatZxid(floor)} was durable`;
      world.violate('durable-is-found', message);
    }
    const { acceptedEpoch, currentEpoch } = durable.hardState;
    if (hardState.acceptedEpoch >= acceptedEpoch && hardState.currentEpoch >= currentEpoch) return;
    const found = `accepted ${hardState.acceptedEpoch}, current ${hardState.currentEpoch}`;
    world.violate(
      'durable-is-found',
      `server ${server.id} finds ${found}; ${acceptedEpoch} and ${currentEpoch} were durable`,
    );
  },
});
