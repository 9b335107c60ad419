import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';
import type { HoldRecord } from '../checker-records.ts';

/**
 * Whether an operator deleted the holder's queue entry together with the lock's znode. The holder
 * learns of that only afterwards. A normal release deletes only the queue entry.
 */
function isRemoved({ committed }: WorldView, { path, token }: HoldRecord): boolean {
  const end = committed.changes.find(({ type, czxid, owner }) => type === 'deleted' && czxid === token && owner > 0);
  return end !== undefined && committed.changesAt(end.zxid).some((change) => change.path === path);
}

/**
 * A lock has at most one holder that considers it held, and each holder's fencing token is higher
 * than all earlier ones.
 */
export function oneHolder(world: WorldView): WorldChecker {
  const holds = new Map<string, HoldRecord[]>();
  return {
    onHeld: (hold) => {
      if (hold.permits !== undefined) return;
      // Ignore a lock that was lost before its holder could use it.
      if (hold.isOver() || world.forced.has(hold.sessionId) || isRemoved(world, hold)) return;
      const before = holds.get(hold.path) ?? [];
      for (const other of before) {
        if (other.token >= hold.token) {
          const tokens = `${showZxid(hold.token)} after ${showZxid(other.token)} of ${other.client.name}`;
          world.violate('one-holder', `${hold.client.name} holds ${hold.path} with token ${tokens}`);
        }
        if (!other.isOver() && !world.forced.has(other.sessionId) && !isRemoved(world, other))
          world.violate('one-holder', `${hold.client.name} holds ${hold.path}, and so does ${other.client.name}`);
      }
      holds.set(hold.path, [...before, hold]);
    },
  };
}
