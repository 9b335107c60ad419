import { endOf, formatZxid } from '@zkl/consensus';
import type { NodeCheckerFactory } from '../checker.ts';
import { sameResults } from '../../shared/committed-log.ts';

/**
 * All servers apply the same blocks, with the same results and state digests. A restored snapshot
 * has the digest of the committed log at its zxid.
 */
export const oneHistory: NodeCheckerFactory = (world) => ({
  onApplied: (server, block, results, digest, isNew) => {
    if (isNew) return;
    const end = formatZxid(endOf(block));
    const known = world.committed.blockAt(endOf(block));
    if (known === undefined) {
      const last = formatZxid(world.committed.lastZxid);
      return world.violate('one-history', `server ${server.id} applied ${end}, and the history ends at ${last}`);
    }
    if (known.digest !== digest) world.violate('one-history', `server ${server.id} has another state at ${end}`);
    else if (!sameResults(known.results, results))
      world.violate('one-history', `server ${server.id} has other results at ${end}`);
  },
  onRestored: (server, zxid, digest) => {
    const known = world.committed.blockAt(zxid);
    if (zxid.counter === 0 || known?.digest === digest) return;
    world.violate('one-history', `server ${server.id} restored a state at ${formatZxid(zxid)} that never was`);
  },
});
