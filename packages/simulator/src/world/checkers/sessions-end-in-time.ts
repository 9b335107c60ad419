import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';

/** Once the cluster has converged, a session is open exactly if its client considers it open. */
export function sessionsEndInTime(world: WorldView): WorldChecker {
  const { committed } = world;
  return {
    onHealed: () => {
      for (const session of committed.sessions.values()) {
        const own = world.sessions.get(session.id);
        const isOpen = session.endedAt === undefined;
        // No client has the session: it was given up, or the response that opened it was lost.
        if (own === undefined || own.isOver()) {
          if (isOpen)
            world.violate('sessions-end-in-time', `session ${showZxid(session.id)} lives on without its client`);
        } else if (!isOpen && !world.forced.has(session.id))
          world.violate(
            'sessions-end-in-time',
            `session ${showZxid(session.id)} is gone, and ${own.client.name} takes it for open`,
          );
      }
    },
  };
}
