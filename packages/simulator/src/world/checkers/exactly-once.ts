import type { Change } from '../../shared/committed-log.ts';
import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';
import { PARTITIONS_PATH } from '../partition-settings.ts';
import { SEMAPHORE_PATH } from '../semaphore-settings.ts';
import type { CallRecord } from '../checker-records.ts';

/**
 * A successful write is in the committed log exactly once, at the zxid of its response. A write
 * without a response is there at most once, and a rejected one never.
 */
export function exactlyOnce(world: WorldView): WorldChecker {
  const calls: CallRecord[] = [];
  const fail = ({ client, what, outcome }: CallRecord, why: string): void =>
    world.violate('exactly-once', `${client.name}, "${what}", ${outcome}: ${why}`);
  return {
    onCall: (call) => {
      if (call.values.length > 0) calls.push(call);
    },
    onHealed: () => {
      const writes = new Map<string, Change[]>();
      for (const change of world.committed.changes) {
        // The values of actors are unique, but partitions and semaphores repeat their own.
        if (change.path.startsWith(SEMAPHORE_PATH)) continue;
        if (typeof change.data !== 'string' || change.path.startsWith(PARTITIONS_PATH)) continue;
        const same = writes.get(change.data);
        if (same === undefined) writes.set(change.data, [change]);
        else same.push(change);
      }
      for (const call of calls) {
        const found = call.values.flatMap((value) => writes.get(value) ?? []);
        for (const value of call.values) {
          const times = (writes.get(value) ?? []).length;
          if (times > 1) fail(call, `${value} was written ${times} times`);
        }
        if (call.outcome === 'rejected' && found.length > 0)
          fail(call, `it is in the history at ${showZxid(found[0]!.zxid)}`);
        if (call.outcome !== 'done') continue;
        if (found.length === 0) fail(call, 'it is not in the history');
        const elsewhere = found.find(({ zxid }) => zxid !== call.zxid);
        if (elsewhere !== undefined)
          fail(call, `it is at ${showZxid(elsewhere.zxid)}, not ${showZxid(call.zxid ?? 0)}`);
      }
      // A write whose client died before the response must not be applied twice either.
      for (const [value, changes] of writes) {
        if (changes.length > 1) world.violate('exactly-once', `${value} was written ${changes.length} times`);
      }
    },
  };
}
