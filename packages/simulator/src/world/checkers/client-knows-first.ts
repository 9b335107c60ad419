import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';

/**
 * A client considers its session expired, by its own clock, before the cluster expires the session.
 */
export function clientKnowsFirst(world: WorldView): WorldChecker {
  return {
    onSessionEnded: ({ id }) => {
      const session = world.sessions.get(id);
      if (session === undefined || world.forced.has(id) || session.isOver()) return;
      world.violate(
        'client-knows-first',
        `session ${showZxid(id)} is over, and ${session.client.name} takes it for open`,
      );
    },
  };
}
