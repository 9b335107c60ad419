import { showZxid, type WorldChecker, type WorldView } from '../checker.js';
import type { CallRecord } from '../records.js';

/**
 * The calls on one stream take effect in the order in which they were made: a call sees all earlier
 * writes, and no client sees an older state than before. A read that was not awaited may also see
 * later writes.
 */
export function clientOrder(world: WorldView): WorldChecker {
  const streams = new Map<string, CallRecord[]>();
  return {
    onCall: (call) => {
      if (call.outcome !== 'done') return;
      const { client } = call;
      const key = `${client.name} ${call.stream}`;
      let calls = streams.get(key);
      if (calls === undefined) streams.set(key, (calls = []));
      for (let at = calls.length - 1; at >= Math.max(0, calls.length - 20); at--) {
        const other = calls[at]!;
        // Unary calls are ordered only if one ended before the other began.
        const isAfter = client.isUnary ? call.start > other.end : call.number > other.number;
        const [first, second] = isAfter ? [other, call] : [call, other];
        if (!isAfter && client.isUnary && other.start <= call.end) continue;
        // A read may see a later write that was sent before the read got its response.
        if (first.consistency !== 'write' && second.consistency === 'write' && second.start <= first.end) continue;
        const bothWrite = first.consistency === 'write' && second.consistency === 'write';
        if (bothWrite ? second.zxid! > first.zxid! : second.zxid! >= first.zxid!) continue;
        const at1 = `"${first.what}" at ${showZxid(first.zxid!)}`;
        world.violate(
          'client-order',
          `${client.name} made ${at1} before "${second.what}" at ${showZxid(second.zxid!)}`,
        );
      }
      calls.push(call);
    },
  };
}
