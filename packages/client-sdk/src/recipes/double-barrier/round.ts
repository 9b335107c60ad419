/**
 * A round consists of the entries that are older than the last write to the `open` znode, and ends
 * with the deletion of that znode.
 *
 * A participant that finds the barrier open may replace one of a running round, or be the first of
 * a job that was restarted as a whole. The entries of crashed participants outlast them, so only a
 * live participant can tell which: it answers a call by setting `open`, which admits all entries.
 */
import type { Stat } from '../../base/api/results.ts';
import type { WatchEvent } from '../../base/api/watch.ts';
import { joinSignals } from '../../base/signals/join-signals.ts';
import { outsideTasks } from '../../engine/work/async-task-context.ts';
import { RECIPE_CALL_OPTIONS } from '../internal/ownership/own-znode.ts';
import { Contender } from '../lock-queue/contender.ts';
import { listEntries, readState, untilChange, type BarrierCall, type State } from './state.ts';
import { CALL, MARK, MEMBERS, OPEN, WAITING } from './znode-layout.ts';

/** Admits those who join the round, until the result is aborted or the session ends. */
export function admitLatecomers({ session, path }: BarrierCall, { czxid, mzxid }: Stat): AbortController {
  const done = new AbortController();
  const call = { session, path, signal: joinSignals([session.signal, done.signal]).signal };
  const admit = async (): Promise<void> => {
    for (let from = mzxid; ;) {
      await untilChange(call, from, [[path + CALL, { types: ['created'] }]]);
      const { open, members, zxid } = await readState(call);
      if (open?.czxid !== czxid) return;
      from = zxid;
      if (members === undefined || members.pzxid < open.mzxid) continue;
      const unchanged = session.transaction().when(path + OPEN, { mzxid: open.mzxid });
      const step = unchanged.set(path + OPEN, open.dataLength > 0 ? MARK : null);
      await step.otherwise().commit({ ...RECIPE_CALL_OPTIONS, signal: call.signal });
    }
  };
  // The other participants admit too.
  void outsideTasks(admit)
    .catch(() => undefined)
    .then(() => done.abort());
  return done;
}

/**
 * Waits until the round may have ended, or for `enter` may have admitted the caller. Only one
 * waiter at a time watches the entries: the first of a queue, which survives the death of a waiter.
 */
export async function followRound(given: BarrierCall, name: 'enter' | 'leave', state: State): Promise<void> {
  const done = new AbortController();
  const call = { ...given, signal: joinSignals([given.signal, done.signal]).signal };
  const { session, path, signal } = call;
  const superviseInTurn = async (): Promise<void> => {
    // The first of the queue may be dead, so a waiter that can act at once does not join it.
    const canAct = name === 'enter' ? state.open!.dataLength === 0 : !state.members?.numChildren;
    const queue = { parentPath: path + WAITING, prefix: 'waiter-', isInternal: true, checksOwnEntry: true };
    // The queue only saves work, so a refusal of its entry or watch must not fail the call.
    const turn = canAct ? undefined : await Contender.join(session, queue, signal).catch(() => undefined);
    try {
      await turn?.untilFree(signal).catch(() => undefined);
      await supervise(call, state.open!.czxid);
    } finally {
      turn?.abandon();
    }
  };
  const types = name === 'enter' ? (['set', 'deleted'] as const) : (['deleted'] as const);
  await Promise.race([untilChange(call, state.zxid, [[path + OPEN, { types }]]), superviseInTurn()]).finally(() =>
    done.abort(),
  );
}

/** Ends the round that began at `czxid` once its entries are gone. */
async function supervise(call: BarrierCall, czxid: bigint): Promise<void> {
  const { session, path, signal } = call;
  for (let { open, zxid } = await readState(call); open?.czxid === czxid; { open, zxid } = await readState(call)) {
    const { mzxid, dataLength } = open;
    const entries = await listEntries(call);
    const admitted = entries.filter(({ stat }) => stat.czxid < mzxid);
    // Participants of 0.14 answer no call, so any entry of their round must count as alive.
    const isMixed = (dataLength === 0 && admitted.length > 0) || entries.some(({ stat }) => stat.dataLength === 0);
    const unchanged = session.transaction().when(path + OPEN, { mzxid });
    if (isMixed ? admitted.length < entries.length : admitted.length === 0) {
      const step = isMixed ? unchanged.set(path + OPEN, null) : unchanged.delete(path + OPEN);
      await step.otherwise().commit({ ...RECIPE_CALL_OPTIONS, signal });
    } else {
      const left = new Set(admitted.map(({ name }) => `${path}${MEMBERS}/${name}`));
      const isLast = (event: WatchEvent): boolean => 'path' in event && left.delete(event.path) && left.size === 0;
      await untilChange(call, zxid, [[path + MEMBERS, { scope: 'children', types: ['deleted'] }, isLast]]);
    }
  }
}
