import { EVENT } from '@zkl/zookeeper/testing';
import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';
import type { ConnectionRecord, ZooKeeperSessionRecord } from '../zookeeper-records.ts';
import { isPersistent, triggers, WatchSet, type Watch } from '../zookeeper/watch-set.ts';

/** How far the events of a ZooKeeper watch have been checked against the committed log. */
interface Progress {
  /** The watch has received every event that was due up to this zxid. */
  since: number;
  /** The number of events after the zxid `since` that a persistent ZooKeeper watch has received. */
  received: number;
  /** True from a reconnect until the next read, which shows a state after `setWatches` ran. */
  isRestoring: boolean;
}

interface DueEvent {
  readonly type: number;
  readonly path: string;
  readonly zxid: number;
}

const EVENT_OF_CHANGE = { created: EVENT.created, set: EVENT.dataChanged, deleted: EVENT.deleted } as const;

/**
 * A ZooKeeper watch gets each event that the log calls for, and no other. The event comes after the
 * response that set the watch, and before any response with its zxid or a later one.
 *
 * As in ZooKeeper, two kinds of events may be lost between connections: those of persistent
 * watches, and the creation of a znode that has been deleted again.
 */
export function zookeeperWatches(world: WorldView): WorldChecker {
  const { committed } = world;
  const sets = new WeakMap<ZooKeeperSessionRecord, WatchSet<Progress>>();
  const fail = ({ name }: ConnectionRecord, { kind, path }: Watch<Progress>, why: string): void =>
    world.violate('zookeeper-watches', `${name}, ${kind} watch of ${path}: ${why}`);

  const dueEvents = ({ session }: ConnectionRecord, watch: Watch<Progress>, upTo: number): DueEvent[] =>
    committed
      .between({ path: watch.path, scope: 'subtree', types: [] }, watch.state.since, upTo)
      .flatMap(({ type, path, zxid }) => [
        { type: EVENT_OF_CHANGE[type], path, zxid },
        ...(type === 'set' ? [] : [{ type: EVENT.childrenChanged, path: path.slice(0, path.lastIndexOf('/')), zxid }]),
      ])
      .filter((event) => triggers(event, watch) && !session.isDenied(event.path));

  const checkUpTo = (connection: ConnectionRecord, watch: Watch<Progress>, zxid: number, isRead: boolean): void => {
    const { state, kind, path } = watch;
    if (state.isRestoring && (kind === 'exists' || isPersistent(watch))) {
      if (!isRead) return;
      if (kind === 'exists' && committed.at(path, zxid) !== undefined)
        fail(connection, watch, `the znode exists at ${showZxid(zxid)}, and no event came`);
      state.received = 0;
    } else {
      const due = dueEvents(connection, watch, zxid);
      const missing = due[state.received];
      if (missing !== undefined)
        fail(connection, watch, `a response at ${showZxid(zxid)} came without ${describe(missing)}`);
      state.received -= due.length;
      if (isRead && state.received > 0) fail(connection, watch, `a read at ${showZxid(zxid)} came after a later event`);
    }
    state.since = Math.max(state.since, zxid);
    state.isRestoring &&= !isRead;
  };

  return {
    onZooKeeperConnected: ({ session }) => {
      if (!sets.has(session)) sets.set(session, new WatchSet());
      for (const { state } of sets.get(session)!.all) state.isRestoring = true;
    },
    onZooKeeperResponse: ({ connection, operation: { kind, watch, path } }, { zxid, error }) => {
      const watches = sets.get(connection.session)!;
      for (const other of watches.all) checkUpTo(connection, other, zxid, kind === 'read');
      if (watch !== undefined)
        watches.onResponse(watch, path!, error, { since: zxid, received: 0, isRestoring: false });
    },
    onZooKeeperEvent: (connection, event) => {
      const triggered = sets.get(connection.session)!.onEvent(event);
      // `setWatches` reports a deleted znode once for each kind of watch.
      const mayRepeat = connection.pending.some(({ operation }) => operation.kind === 'setWatches');
      if ((triggered.length === 0 && !mayRepeat) || connection.session.isDenied(event.path))
        world.violate(
          'zookeeper-watches',
          `${connection.name} got event ${event.type} of ${event.path} without a watch or permission`,
        );
      for (const watch of triggered) {
        const { state } = watch;
        if (state.isRestoring && isPersistent(watch)) continue;
        const due = dueEvents(connection, watch, committed.last)[state.received++];
        // `setWatches` derives the type from the current state, and not from the first change.
        if (due !== undefined && (state.isRestoring || (due.type === event.type && due.path === event.path))) continue;
        fail(
          connection,
          watch,
          `it got event ${event.type} of ${event.path}, but ${due ? describe(due) : 'none'} is due`,
        );
      }
    },
  };
}

function describe({ type, path, zxid }: DueEvent): string {
  return `event ${type} of ${path} at ${showZxid(zxid)}`;
}
