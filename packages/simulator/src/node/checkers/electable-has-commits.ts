import { endOf, Quorums } from '@zkl/consensus';
import { ElectableLogs } from '../../shared/electable-logs.ts';
import type { NodeCheckerFactory } from '../checker.ts';
import type { NodeServer } from '../server.ts';

/**
 * By what the stores have reported as durable, every server that could win an election has every
 * applied block. A disk that was corrupted is left out until its server is a voter again, even if
 * the server has not noticed: no protocol can keep this property with a disk that lies.
 */
export const electableHasCommits: NodeCheckerFactory = (world) => {
  const logs = new ElectableLogs(Quorums.ofVoters(world.initialVoters));
  /** A store may find old corruption only at a later start, when `damagedInRun` is cleared. */
  const unrepaired = new Set<NodeServer>();
  const mayVote = (server: NodeServer): boolean =>
    server.damagedInRun === undefined && !unrepaired.has(server) && server.durable.hardState.acceptedEpoch > 0;
  const check = (): void => {
    for (const server of unrepaired) {
      const status = server.run?.node.status;
      if (status?.serving === true && status.standing === 'voter') unrepaired.delete(server);
    }
    const disks = world.servers
      .filter(mayVote)
      .map(({ id, durable }) => ({ id, currentEpoch: durable.hardState.currentEpoch, last: durable.last }));
    const loss = logs.findLoss(disks);
    if (loss !== undefined) world.violate('electable-has-commits', loss);
  };
  return {
    onOpened: (server, { damage }) => {
      if (damage !== undefined) unrepaired.add(server);
    },
    onWrite: (_server, { blocks }) => {
      for (const block of blocks) logs.onBlock(block);
    },
    onApplied: (_server, block, _results, _digest, isNew) => {
      if (!isNew) return;
      logs.onCommitted(endOf(block));
      check();
    },
    onStatus: check,
  };
};
