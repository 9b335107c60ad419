/**
 * A participant that finds the barrier open may replace one of a running round, or be the first of
 * a job that was restarted as a whole. The entries of crashed participants outlast them, so only a
 * live participant can tell which: it admits all entries up to now by setting the `open` znode.
 */
import type { Child } from '../../base/api/results.js';
import type { Watch, WatchEvent } from '../../base/api/watch.js';
import { IGNORED_BY_HANDOVERS } from '../../base/call-markers/ignored-by-handovers.js';
import { dispose } from '../../base/signals/join-signals.js';
import type { Session } from '../../client/api/session.js';
import { RECIPE_CALL_OPTIONS, type OwnZnode } from '../internal/ownership/own-znode.js';
import { untilEvent } from '../internal/until-aborted.js';
import { contenderOf } from '../lock-queue/entries-ahead.js';
import { MEMBERS, OPEN } from './znode-layout.js';

/** The data of an entry. Participants of 0.14 have none, and neither admit nor wait for that. */
export const ADMITS = 'admits';

/** Admits those who join the round that began at `czxid`, until the result is closed. */
export function admitLatecomers(session: Session, path: string, czxid: bigint, own: OwnZnode): Watch {
  const from = czxid > own.czxid ? czxid : own.czxid;
  const watch = session.watch(path + MEMBERS, { ...IGNORED_BY_HANDOVERS, scope: 'children', types: ['created'], from });
  const admit = async (): Promise<void> => {
    const admitting = session.transaction().when(path + OPEN, { czxid });
    admitting.set(path + OPEN, null);
    if ((await admitting.otherwise().commit(RECIPE_CALL_OPTIONS)).branch === 'else') watch.close();
  };
  // The watch ends with the session. The other participants admit too.
  watch.forEach(admit).catch(() => undefined);
  return watch;
}

/**
 * Waits until `own` is admitted to the round that began at `czxid`. Resolves with false if that
 * round is over, and ends it if it has no participants left.
 */
export async function untilAdmitted(
  session: Session,
  path: string,
  czxid: bigint,
  own: OwnZnode,
  signal: AbortSignal,
): Promise<boolean> {
  const [open, call] = [path + OPEN, { ...RECIPE_CALL_OPTIONS, signal }];
  let isAdmitted = false;
  let awaited: string | undefined;
  const isDecided = async (event?: WatchEvent): Promise<boolean> => {
    if (event !== undefined && event.type !== 'reset' && event.path !== open && event.path !== awaited) return false;
    const entries: Child[] = [];
    for await (const child of session.children(path + MEMBERS, { ...call, withStat: true }))
      if (contenderOf(child) !== undefined) entries.push(child);
    const stat = await session.exists(open, call);
    if (stat?.czxid !== czxid) return true;
    isAdmitted = stat.mzxid > own.czxid || entries.some((entry) => entry.stat!.dataLength === 0);
    if (isAdmitted) return true;
    const last = entries.findLast((entry) => entry.stat!.czxid < stat.mzxid);
    awaited = last && `${path}${MEMBERS}/${last.name}`;
    if (last === undefined)
      await session.transaction().when(open, { mzxid: stat.mzxid }).delete(open).otherwise().commit(call);
    return false;
  };
  const options = {
    ...IGNORED_BY_HANDOVERS,
    scope: 'subtree',
    types: ['set', 'deleted'],
    from: own.czxid,
    signal,
  } as const;
  const watch = session.watch(path, options);
  using _ = { [dispose]: () => watch.close() };
  if (!(await isDecided())) await untilEvent(watch, isDecided, signal);
  return isAdmitted;
}
