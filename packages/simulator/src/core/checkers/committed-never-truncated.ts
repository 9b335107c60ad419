import { endOf, formatZxid } from '@zkl/consensus';
import type { Checker, CoreView } from '../checker.ts';
import { Violation } from '../../shared/violation.ts';

/**
 * A block that any server has applied is never truncated from an intact log. A recovering member
 * may follow a deposed leader and lose such a block, but no quorum included its copy.
 */
export function committedNeverTruncated(world: CoreView): Checker {
  const name = 'committed-never-truncated';
  return {
    name,
    onTruncated: (server, removed) => {
      if (!server.counts || !world.committed.has(removed)) return;
      throw new Violation(name, `server ${server.id} cuts off ${formatZxid(endOf(removed))}, which is committed`);
    },
  };
}
