import { ERROR } from '@zkl/zookeeper/testing';
import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';
import { valuesOf, type ConnectionRecord } from '../zookeeper-records.ts';

/**
 * On a ZooKeeper connection, responses come in request order, except for pings, and their zxids
 * never decrease. A read sees the writes before it, and not those after it. Each response has an
 * error that its request can get, which also checks ACLs.
 */
export function zookeeperOrder(world: WorldView): WorldChecker {
  const { committed } = world;
  const lastZxids = new WeakMap<ConnectionRecord, number>();
  return {
    onZooKeeperResponse: ({ connection, number, operation }, { zxid, error }) => {
      const { kind, what, errors } = operation;
      const fail = (property: string, why: string): void =>
        world.violate(property, `${connection.name}, "${what}" at ${showZxid(zxid)}: ${why}`);
      if (error !== ERROR.systemError && !errors.includes(error)) fail('zookeeper-errors', `it got the error ${error}`);
      const others = connection.pending.filter((other) => other.operation.kind !== 'ping');
      if (kind !== 'ping' && others[0] !== undefined && others[0].number < number)
        fail('zookeeper-order', `it overtook "${others[0].operation.what}"`);
      // The response to an auth request has the zxid 0.
      if (kind === 'auth') return;
      const before = lastZxids.get(connection) ?? connection.lastSeen;
      if (zxid < before) fail('zookeeper-order', `the client has seen ${showZxid(before)}`);
      lastZxids.set(connection, zxid);
      const isVisible = (value: string): boolean => (committed.zxidOfValue(value) ?? Infinity) <= zxid;
      if (error === ERROR.ok && !valuesOf(operation).every(isVisible))
        fail('zookeeper-order', 'the write is not in the log up to there, so later reads may miss it');
      const later = kind === 'read' ? others.find((other) => valuesOf(other.operation).some(isVisible)) : undefined;
      if (later !== undefined) fail('zookeeper-order', `it saw the later write "${later.operation.what}"`);
    },
  };
}
