import { endOf, ZXID_ZERO } from '@zkl/consensus';
import type { Checker, CoreView } from '../checker.ts';
import type { CoreServer } from '../server.ts';
import { ElectableLogs } from '../../shared/electable-logs.ts';
import { Violation } from '../../shared/violation.ts';

/**
 * If all servers crashed now, every server that could win the next election would have every
 * committed block. This reports a loss when it becomes possible, and so before it happens.
 */
export function electableHasCommits(world: CoreView): Checker {
  const name = 'electable-has-commits';
  const logs = new ElectableLogs(world.members.at(ZXID_ZERO).quorums);
  // A server that has lost its disk promises without adopting only if it bootstraps again, with
  // members that have never received data. That is a documented limit
  // (docs/internals/invariants.md), which the faults may reach, so its vote is left out.
  const mayVote = ({ id, disk }: CoreServer): boolean =>
    !disk.damaged && (world.formerDisks.has(id) ? disk.current : disk.accepted) > 0;
  const check = (): void => {
    const disks = world.servers
      .filter(mayVote)
      .map(({ id, disk }) => ({ id, currentEpoch: disk.current, last: disk.last }));
    const loss = logs.findLoss(disks);
    if (loss !== undefined) throw new Violation(name, loss);
  };
  return {
    name,
    onBackupRestored: (_server, block) => {
      logs.onBlock(block);
      logs.onCommitted(endOf(block));
    },
    onProposed: (_server, block) => logs.onBlock(block),
    onCommitted: (_server, zxid) => {
      logs.onCommitted(zxid);
      check();
    },
    onDurable: check,
    // A crash may have kept a part of a write.
    onStart: check,
  };
}
