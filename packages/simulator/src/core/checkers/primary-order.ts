import { endOf, follows, formatZxid, ZXID_ZERO } from '@zkl/consensus';
import type { Checker, CoreView } from '../checker.ts';
import { Violation } from '../../shared/violation.ts';

/**
 * Local primary order: a leader's proposals are applied in order, without gaps. Global primary
 * order: the proposals of an earlier epoch are applied before those of a later one.
 */
export function primaryOrder(world: CoreView): Checker {
  const name = 'primary-order';
  return {
    name,
    onApply: (server, block, position) => {
      const before = position === 1 ? undefined : world.committed.blocks[position - 2];
      const end = before === undefined ? ZXID_ZERO : endOf(before);
      const isNext = block.epoch === end.epoch ? block.firstCounter === end.counter + 1 : block.firstCounter === 1;
      if (follows(block, end) && block.epoch >= end.epoch && isNext) return;
      throw new Violation(name, `server ${server.id} applies ${formatZxid(endOf(block))} after ${formatZxid(end)}`);
    },
  };
}
