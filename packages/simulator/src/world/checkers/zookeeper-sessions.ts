import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';
import type { ConnectionRecord } from '../zookeeper-records.ts';

/**
 * A ZooKeeper client is told "expired" only of a session that has ended or is ending: on an
 * operator's request, or because the leader has timed it out and is committing that. It receives
 * nothing that makes it rely on a session that has expired.
 */
export function zookeeperSessions(world: WorldView): WorldChecker {
  const hasEnded = (id: number): boolean => world.committed.sessions.get(id)?.endedAt !== undefined;
  const onInput = ({ name, session }: ConnectionRecord): void => {
    if (hasEnded(session.id) && !world.forced.has(session.id) && !session.isOver())
      world.violate('client-knows-first', `${name} receives a frame, and relies on a session that has expired`);
  };
  return {
    onZooKeeperConnected: onInput,
    onZooKeeperResponse: ({ connection }) => onInput(connection),
    onZooKeeperEvent: onInput,
    onZooKeeperExpired: (session) => {
      const { id, client } = session;
      if (hasEnded(id) || world.forced.has(id) || world.ending.has(id) || session.mayHaveTimedOut()) return;
      world.violate(
        'zookeeper-expired-is-true',
        `${client.name} is told that the live session ${showZxid(id)} has expired`,
      );
    },
  };
}
