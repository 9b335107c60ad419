import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';
import type { HoldRecord } from '../checker-records.ts';
import { SEMAPHORE_PATH } from '../semaphore-settings.ts';

/**
 * The holders that consider their permits held weigh no more than the largest limit of their
 * semaphore. In the committed log, no permit is created beyond the limit that is stored then.
 */
export function permitsAreLimited(world: WorldView): WorldChecker {
  let holds: HoldRecord[] = [];
  return {
    onHeld: (hold) => {
      if (hold.permits === undefined) return;
      holds = [...holds, hold].filter(({ isOver, sessionId }) => !isOver() && !world.forced.has(sessionId));
      if (holds.reduce((sum, { weight = 1 }) => sum + weight, 0) <= hold.permits) return;
      const names = holds.map(({ client, weight }) => `${client.name} (${weight})`).join(', ');
      world.violate('permits-are-limited', `${names} hold ${hold.path}, which has ${hold.permits} permits`);
    },
    onHealed: () => {
      let [held, limit] = [0, Infinity];
      for (const { type, path, data, zxid } of world.committed.changes) {
        if (path === SEMAPHORE_PATH && !Number.isNaN(Number(data ?? ''))) limit = data ? Number(data) : Infinity;
        if (!path.startsWith(`${SEMAPHORE_PATH}/permits/`) || type === 'set') continue;
        held += type === 'created' ? 1 : -1;
        if (type === 'created' && held > limit)
          world.violate('permits-are-limited', `${held} permits exist at ${showZxid(zxid)}, of a stored ${limit}`);
      }
    },
  };
}
