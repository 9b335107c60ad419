import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';
import type { CallRecord } from '../checker-records.ts';

/**
 * Linearizability across all keys: the zxid of a write or a linearizable read is not lower than
 * that of any call that completed before it began. `answersAreHistory` checks the contents of the
 * responses.
 */
export function realTimeOrder(world: WorldView): WorldChecker {
  /** The highest zxid that any response has carried so far, sorted by time. */
  const ends: { readonly time: number; readonly zxid: number; readonly call: CallRecord }[] = [];

  const before = (time: number): { readonly zxid: number; readonly call: CallRecord } | undefined => {
    let low = 0;
    let high = ends.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (ends[middle]!.time < time) low = middle + 1;
      else high = middle;
    }
    return ends[low - 1];
  };

  return {
    onCall: (call) => {
      const { zxid, start, end, consistency, client, what } = call;
      if (call.outcome !== 'done' || zxid === undefined) return;
      const earlier = consistency === 'write' || consistency === 'linearizable' ? before(start) : undefined;
      const isLate =
        earlier !== undefined &&
        (zxid < earlier.zxid ||
          (consistency === 'write' && zxid === earlier.zxid && earlier.call.consistency === 'write'));
      if (isLate) {
        const other = `${earlier.call.client.name}'s "${earlier.call.what}" at ${showZxid(earlier.zxid)}`;
        world.violate(
          'real-time-order',
          `${client.name}'s "${what}" is at ${showZxid(zxid)}, though ${other} was answered before it began`,
        );
      }
      const last = ends.at(-1);
      // Local reads count too: they return committed state, which later calls must see.
      if (last === undefined || zxid > last.zxid) ends.push({ time: end, zxid, call });
    },
  };
}
