import type { WorldChecker, WorldView } from '../checker.js';
import type { HoldRecord } from '../checker-records.js';

/** A semaphore has no more holders that consider their permit held than it has permits. */
export function permitsAreLimited(world: WorldView): WorldChecker {
  let holds: HoldRecord[] = [];
  return {
    onHeld: (hold) => {
      if (hold.permits === undefined) return;
      holds = [...holds, hold].filter(({ isOver, sessionId }) => !isOver() && !world.forced.has(sessionId));
      if (holds.length <= hold.permits) return;
      const names = holds.map(({ client }) => client.name).join(', ');
      world.violate('permits-are-limited', `${names} hold ${hold.path}, which has ${hold.permits} permits`);
    },
  };
}
