import { endOf, formatZxid, type Block } from '@zkl/consensus';
import type { Checker } from '../checker.ts';
import { Violation } from '../../shared/violation.ts';

/** A server applies only blocks that a leader has proposed. */
export function integrity(): Checker {
  const name = 'integrity';
  const proposed = new Set<Block>();
  return {
    name,
    onProposed: (_, block) => {
      proposed.add(block);
    },
    onApply: (server, block) => {
      if (!proposed.has(block))
        throw new Violation(name, `server ${server.id} applies ${formatZxid(endOf(block))}, which nobody proposed`);
    },
  };
}
