import type { ChangeEvent, ResetEvent } from '@zkl/client-sdk';
import { textOf, type Change } from '../../shared/committed-log.ts';
import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';
import type { WatchRecord } from '../checker-records.ts';

/**
 * A watch delivers a contiguous slice of the committed log: every change in its scope, once, in
 * order and with the right previous value. The changes of one write arrive together. A reset
 * contains the whole state of the scope at its zxid.
 */
export function watchesAreSlices(world: WorldView): WorldChecker {
  const { committed } = world;
  const fail = (watch: WatchRecord, why: string): void =>
    world.violate('watches-are-slices', `${watch.client.name} ${watch.name} (${watch.scope} ${watch.path}): ${why}`);

  const reset = (watch: WatchRecord, event: ResetEvent): void => {
    const zxid = Number(event.zxid);
    if (watch.deliveredZxid !== undefined && zxid < watch.deliveredZxid)
      fail(watch, `a reset at ${showZxid(zxid)} after ${showZxid(watch.deliveredZxid)} was told`);
    const expected = committed.allAt(watch, zxid);
    for (const { path, stat, data } of event.nodes) {
      const znode = expected.get(path);
      if (znode === undefined) return fail(watch, `a reset at ${showZxid(zxid)} shows ${path}, which is not there`);
      if (znode.version !== stat.version || (data !== undefined && textOf(data) !== znode.data))
        return fail(watch, `a reset at ${showZxid(zxid)} shows another ${path}`);
    }
    if (event.nodes.length !== expected.size)
      fail(watch, `a reset at ${showZxid(zxid)} shows ${event.nodes.length} znodes of ${expected.size}`);
  };

  return {
    onStep: (watch, step) => {
      const zxid = Number(step.zxid);
      if (step.kind === 'reset') return reset(watch, step.reset);
      if (zxid > committed.last)
        return fail(watch, `told of ${showZxid(zxid)}, and the history ends at ${showZxid(committed.last)}`);
      if (watch.deliveredZxid === undefined) return fail(watch, 'told something before it stood');
      if (zxid < watch.deliveredZxid || (step.kind === 'events' && zxid === watch.deliveredZxid))
        return fail(watch, `told of ${showZxid(zxid)} after ${showZxid(watch.deliveredZxid)}`);
      const expected = committed.between(watch, watch.deliveredZxid, zxid);
      const deliveredZxid = step.kind === 'events' ? step.events : [];
      const missing = expected.length - deliveredZxid.length;
      if (missing !== 0) {
        const description = expected
          .map((change) => `${change.type} ${change.path} at ${showZxid(change.zxid)}`)
          .join(', ');
        return fail(
          watch,
          `${deliveredZxid.length} events up to ${showZxid(zxid)}, where there were: ${description || 'none'}`,
        );
      }
      deliveredZxid.forEach((event, index) => {
        const why = differenceOf(event, expected[index]!);
        if (why !== undefined) fail(watch, `at ${showZxid(zxid)}, event ${index}: ${why}`);
      });
      return undefined;
    },
    onHealed: (watches) => {
      for (const watch of watches) {
        if (watch.isOver || watch.deliveredZxid === undefined) continue;
        const missing = committed.between(watch, watch.deliveredZxid, committed.last);
        if (missing.length > 0) fail(watch, `${missing.length} changes were never told`);
      }
    },
  };
}

function differenceOf(event: ChangeEvent, change: Change): string | undefined {
  if (event.type !== change.type || event.path !== change.path)
    return `${event.type} ${event.path} in place of ${change.type} ${change.path}`;
  if (Number(event.zxid) !== change.zxid)
    return `at ${showZxid(Number(event.zxid))} in place of ${showZxid(change.zxid)}`;
  if (event.stat !== undefined && event.stat.version !== change.version)
    return `version ${event.stat.version}, not ${change.version}`;
  if (event.data !== undefined && textOf(event.data) !== change.data)
    return `data ${textOf(event.data)}, not ${change.data}`;
  if (event.previousData !== undefined && textOf(event.previousData) !== change.previous)
    return `previous data ${textOf(event.previousData)}, not ${change.previous}`;
  return undefined;
}
