import { ERROR } from '@zkl/zookeeper/testing';
import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';
import { valuesOf, type ConnectionRecord, type RequestRecord } from '../zookeeper-records.ts';

/**
 * The writes of a ZooKeeper session take effect in the order of their requests, and none of an old
 * connection does once the client has a newer one. A confirmed write is in the log.
 */
export function zookeeperWrites(world: WorldView): WorldChecker {
  const { committed } = world;
  const byValue = new Map<string, RequestRecord>();
  /** By session id: the newest connection, and the last write that took effect. */
  const connections = new Map<number, ConnectionRecord>();
  const lastWrites = new Map<number, RequestRecord>();
  let position = 0;
  const fail = (property: string, { connection, operation }: RequestRecord, why: string): void =>
    world.violate(property, `${connection.name}, "${operation.what}": ${why}`);
  return {
    onZooKeeperConnected: (connection) => void connections.set(connection.session.id, connection),
    onZooKeeperRequest: (request) => {
      for (const value of valuesOf(request.operation)) byValue.set(value, request);
    },
    onApplied: () => {
      for (; position < committed.changes.length; position++) {
        const { data, zxid } = committed.changes[position]!;
        const request = typeof data === 'string' ? byValue.get(data) : undefined;
        if (request === undefined) continue;
        const { id } = request.connection.session;
        const [newest, last] = [connections.get(id)!, lastWrites.get(id)];
        if (newest !== request.connection)
          fail('zookeeper-no-late-write', request, `it took effect at ${showZxid(zxid)}, after ${newest.name} began`);
        if (last !== undefined && last.number > request.number)
          fail('zookeeper-writes', request, `it took effect at ${showZxid(zxid)}, after "${last.operation.what}"`);
        lastWrites.set(id, request);
      }
    },
    onZooKeeperResponse: (request, { error, zxid }) => {
      const [effect] = request.operation.effects ?? [];
      // ZooKeeper writes with a value are covered by the same checkers as the SDK's writes.
      if (error !== ERROR.ok || effect?.type !== 'deleted') return;
      const scope = { path: effect.path, scope: 'node', types: ['deleted'] } as const;
      if (committed.between(scope, request.committedBefore, zxid).length === 0)
        fail('zookeeper-writes', request, `it was confirmed at ${showZxid(zxid)}, but is not in the log`);
    },
  };
}
