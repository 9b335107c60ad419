import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';

/**
 * No holder relies on a session or a lease beyond the leader's deadline for it. A wrong extension
 * shows here at once, whereas `client-knows-first` sees it only if all later heartbeats are lost.
 *
 * It does not see an error within the holder's margin of 5%, or sessions with `endsWithConnection`.
 * A new way to extend a session needs a call in `actors/holder-actor.ts`.
 */
export function holderDeadline(world: WorldView): WorldChecker {
  return {
    onSample: () => {
      // A deposed leader misses later heartbeats, but cannot commit an expiry either.
      const epoch = Math.max(...world.servers.map(({ durable }) => durable.hardState.currentEpoch));
      const current = world.servers.filter(({ durable }) => durable.hardState.currentEpoch === epoch);
      for (const { id, client, kind, remainingMs } of world.sessions.values()) {
        const holderMs = remainingMs();
        if (holderMs <= 0) continue;
        for (const server of current) {
          const leaderMs = server.run?.remainingMsOf(id);
          if (leaderMs === undefined) continue;
          world.count(`deadline compared: ${kind}`);
          if (holderMs <= leaderMs) continue;
          world.violate(
            'holder-deadline',
            `${client.name} relies on session ${showZxid(id)} (${kind}) for ${Math.ceil(holderMs)} ms, ` +
              `but leader ${server.id} may expire it in ${Math.floor(leaderMs)} ms`,
          );
        }
      }
    },
  };
}
