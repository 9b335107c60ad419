import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';
import type { WatchRecord } from '../checker-records.ts';

/**
 * On one stream, a client never sees new data before the watch event for it. When a response has
 * some zxid, the stream's watches have delivered every change up to that zxid.
 */
export function eventsComeFirst(world: WorldView): WorldChecker {
  const byStream = new Map<string, WatchRecord[]>();
  return {
    onStep: (watch) => {
      const key = `${watch.client.name} ${watch.stream}`;
      const watches = byStream.get(key) ?? [];
      if (!watches.includes(watch)) byStream.set(key, [...watches, watch]);
    },
    onCall: (call) => {
      if (call.outcome !== 'done' || call.client.isUnary) return;
      const { zxid = 0, client, what } = call;
      const active = (byStream.get(`${client.name} ${call.stream}`) ?? []).filter(({ isOver }) => !isOver);
      if (active.length === 0) return;
      // Check a moment later, because consumers get their events in pending promise callbacks.
      world.soon(() => {
        for (const watch of active) {
          if (watch.isOver || watch.deliveredZxid === undefined) continue;
          const [late] = world.committed.between(watch, watch.deliveredZxid, zxid);
          if (late === undefined) continue;
          const deliveredZxid = `${watch.name} (${watch.scope} ${watch.path}) was told up to ${showZxid(watch.deliveredZxid)}, and not ${late.type} ${late.path} at ${showZxid(late.zxid)}`;
          world.violate('events-come-first', `${client.name} saw "${what}" at ${showZxid(zxid)} when ${deliveredZxid}`);
        }
      });
    },
  };
}
