import { showZxid, type WorldChecker, type WorldView } from '../checker.js';
import type { WatchRecord } from '../records.js';

/** On one stream nobody sees new data before its event: when a call is answered at a zxid, every change up to it has been told by the watches beside it. */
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
      // Whoever consumes a watch does so in a callback of the same event.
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
