import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';

/** An ephemeral znode is created only by an open session, and none outlives its session. */
export function ephemeralsLiveWithSessions(world: WorldView): WorldChecker {
  const { committed } = world;
  const owners = new Map<string, number>();
  let seen = 0;
  const fail = (why: string): void => world.violate('ephemerals-live-with-sessions', why);
  return {
    onApplied: () => {
      for (; seen < committed.changes.length; seen++) {
        const { type, path, owner, zxid } = committed.changes[seen]!;
        if (owner === 0) continue;
        if (type === 'deleted') owners.delete(path);
        else owners.set(path, owner);
        const session = committed.sessions.get(owner);
        if (type === 'created' && (session === undefined || (session.endedAt ?? Infinity) < zxid))
          fail(`${path} was made at ${showZxid(zxid)} by session ${showZxid(owner)}, which is not open`);
      }
      for (const [path, owner] of owners) {
        if (committed.sessions.get(owner)?.endedAt !== undefined)
          fail(`${path} outlives its session ${showZxid(owner)}, at ${showZxid(committed.last)}`);
      }
    },
  };
}
