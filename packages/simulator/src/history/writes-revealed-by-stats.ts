import type { Component } from './independent-components.ts';
import type { Placement } from './infer-write-zxids.ts';
import { isAnswered, isUnknown, isWrite, type Call, type HistoryRecord, type Seen, type WriteCall } from './record.ts';
import type { ScopeSnapshot } from './scope-snapshot.ts';
import { childPath, REGISTER } from './tree-model.ts';

/** A write as a stat reveals it: its zxid and its effect on one znode, but not its caller. */
export interface ShownWrite {
  /** The znode's path, or `register`. */
  readonly path: string;
  readonly zxid: number;
  /** `created` if the zxid is the stat's czxid. `written` if it is the mzxid: a create or a set. */
  readonly what: 'created' | 'written';
  /** The known fields of the stat right after the write. */
  readonly after: Seen;
  /** The first history record that revealed the write. `at` is that record's time. */
  readonly witness: HistoryRecord;
  readonly at: number;
}

/** The zxids that are known to belong to some write of the history. */
export function takenZxids(history: readonly HistoryRecord[], placement: Placement): ReadonlySet<number> {
  const taken = new Set<number>();
  for (const record of history) {
    if (record.kind === 'session' && record.event === 'ended') taken.add(record.zxid);
    if (!isWrite(record)) continue;
    const zxid = record.zxid ?? placement.sightingOf(record)?.zxid;
    if (zxid !== undefined) taken.add(zxid);
  }
  return taken;
}

/**
 * The writes that a component's stats reveal, grouped by zxid. Znodes that existed before the
 * history are skipped.
 */
export function shownWrites(
  { calls, keys, creatable }: Component,
  snapshots: readonly ScopeSnapshot[],
): Map<number, ShownWrite[]> {
  const unknown = calls.filter((call): call is WriteCall => isWrite(call) && isUnknown(call));
  const found = new Map<string, ShownWrite>();
  for (const shown of shownStats(calls, keys, snapshots)) {
    const { path } = shown;
    const isOfCalls =
      path === REGISTER || creatable.has(path) || unknown.some((call) => mayWrite(call, path, 'created'));
    if (!isOfCalls) continue;
    for (const write of writesOf(shown)) {
      const { what, zxid, after } = write;
      const key = [path, what, zxid, after.version, after.czxid].join(' ');
      if (write.at < (found.get(key)?.at ?? Infinity)) found.set(key, write);
    }
  }
  const byZxid = new Map<number, ShownWrite[]>();
  for (const write of found.values()) {
    const known = byZxid.get(write.zxid);
    if (known === undefined) byZxid.set(write.zxid, [write]);
    else known.push(write);
  }
  return byZxid;
}

/** Whether a write, if it took effect, could have created or changed this znode. */
export function mayWrite(call: WriteCall, path: string, what: ShownWrite['what']): boolean {
  if (call.kind === 'registerWrite') return path === REGISTER;
  const steps = call.kind === 'transaction' ? [...call.then, ...(call.else ?? [])] : [call];
  return steps.some((step) => {
    if (step.kind === 'set') return what === 'written' && step.path === path;
    if (step.kind !== 'create') return false;
    const isSequential = step.mode?.endsWith('Sequential') ?? false;
    return step.path === (isSequential ? path.slice(0, -10) : path);
  });
}

interface ShownStat extends Pick<ShownWrite, 'path' | 'witness' | 'at'> {
  readonly stat: Seen;
}

/** The writes that one stat reveals: the znode's creation, and the last change of its data. */
function* writesOf({ stat, ...shown }: ShownStat): Iterable<ShownWrite> {
  const { version, czxid, mzxid = version === 0 ? czxid : undefined } = stat;
  if (czxid !== undefined && czxid !== mzxid) yield { ...shown, what: 'created', zxid: czxid, after: { czxid } };
  if (mzxid === undefined) return;
  yield { ...shown, what: czxid === mzxid ? 'created' : 'written', zxid: mzxid, after: { version, czxid, mzxid } };
}

function* shownStats(
  calls: readonly Call[],
  keys: ReadonlySet<string>,
  snapshots: readonly ScopeSnapshot[],
): Iterable<ShownStat> {
  for (const call of calls) {
    if (!isAnswered(call) || isWrite(call) || call.zxid === undefined) continue;
    const by = { witness: call, at: call.end! };
    if (call.kind === 'registerRead') {
      const { version, mzxid } = call;
      yield { path: REGISTER, stat: { version, mzxid }, ...by };
      continue;
    }
    for (const item of call.kind === 'multiRead' ? call.reads : [call]) {
      if (item.kind === 'get' || item.kind === 'exists') yield { path: item.path, stat: item, ...by };
      if (item.kind !== 'children') continue;
      for (const entry of item.entries ?? [])
        if (typeof entry !== 'string') yield { path: childPath(item.path, entry.name), stat: entry, ...by };
    }
  }
  for (const { reset } of snapshots) {
    for (const node of reset.nodes)
      if (keys.has(node.path)) yield { path: node.path, stat: node, witness: reset, at: reset.at };
  }
}
