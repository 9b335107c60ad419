import { formatEntryName, nextEntryNumber, parseEntryName } from '@zkl/wire/internal';
import type { WatchEvent } from '../../base/api/watch.ts';
import { RECIPE_CALL_OPTIONS, type OwnZnode } from '../internal/ownership/own-znode.ts';
import { listEntries, readState, untilChange, type Awaited, type BarrierCall, type State } from './state.ts';
import { MARK, MEMBERS, OPEN, PREFIX } from './znode-layout.ts';

/**
 * Does a participant's part to open the barrier, and waits until it must read the state again.
 *
 * The entry of a crashed participant stays until its session expires, so counting entries could
 * open the barrier too early. Once there are enough, each participant therefore confirms the newest
 * entry by setting its own. A process that crashed before its successor joined cannot do that.
 *
 * The owner of the newest entry counts the confirmations. The others watch single znodes, because a
 * watch of all entries by all participants would cost the square of the size.
 */
export async function helpOpen(call: BarrierCall, size: number, own: OwnZnode, seen: State): Promise<void> {
  const { session, path, signal } = call;
  const options = { ...RECIPE_CALL_OPTIONS, signal };
  // Each arrival at a barrier that dead entries fill needs new confirmations. The pause limits them
  // to about a thousand a second, for any size.
  const isOverfull = (seen.members?.numChildren ?? 0) > size;
  if (isOverfull) await untilChange(call, seen.zxid, [[path + OPEN, {}]], size);
  const { members, zxid, open } = isOverfull ? await readState(call) : seen;
  if (open !== undefined) return;
  const next = members === undefined ? 0 : nextEntryNumber(members);
  const entryAt = (number: number): string => `${path}${MEMBERS}/${formatEntryName(PREFIX, number)}`;
  const missing = size - (members?.numChildren ?? 0);
  const openOrCall: Awaited = [path, { scope: 'children', types: ['created'] }];
  // No earlier arrival can fill the barrier.
  const arrival: Awaited = [entryAt(next + Math.max(0, missing - 1)), { types: ['created'] }];
  if (missing > 0) return void (await untilChange(call, zxid, [openOrCall, arrival]));

  const newest = entryAt(next - 1);
  const confirming = session.transaction().when(own.path, { czxid: own.czxid });
  confirming.when(own.path, { mzxid: ['<', members!.pzxid] }).set(own.path, MARK);
  const found = (await confirming.exists(newest).otherwise().exists(newest).commit(options)).results.at(-1);
  // If that owner is gone, or runs 0.14 and so counts only once, all participants count. In case it
  // crashes or gives up, its predecessors begin to count one after another.
  if (newest !== own.path && found?.kind === 'existed' && found.stat?.dataLength) {
    const patienceMs = (next - 1 - parseEntryName(own.path)!.number) * (100 + size);
    if (await untilChange(call, zxid, [openOrCall, arrival], patienceMs)) return;
  }

  const entries = await listEntries(call);
  const arrivedAt = entries.reduce((last, { stat }) => (stat.czxid > last ? stat.czxid : last), 0n);
  // Participants of 0.13 have another prefix, and confirm nothing.
  const alive = entries.filter(({ name, stat }) => stat.mzxid >= arrivedAt || !name.startsWith(PREFIX));
  if (alive.length >= size) {
    const mark = alive.every(({ stat }) => stat.dataLength > 0) ? MARK : null;
    await session.create(path + OPEN, mark, { ...options, ifAbsent: true });
    return;
  }
  let unconfirmed = size - alive.length;
  const isEnough = ({ type }: WatchEvent): boolean => type === 'created' || --unconfirmed === 0;
  await untilChange(call, zxid, [
    openOrCall,
    [path + MEMBERS, { scope: 'children', types: ['created', 'set'] }, isEnough],
  ]);
}
