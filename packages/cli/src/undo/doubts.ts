/** Says where the state that `undo` goes back to may not be the one before the whole mistake. */
import type { ChangeListing, PastChange } from '@zkl/client-sdk/internal';
import type { Until } from '@zkl/server/backup';
import { epochOf, hexZxid } from '../base/zxid.js';
import { showName } from '../output/bytes.js';
import { countOf } from '../output/stat.js';
import { isBelow, nameOf, parentOf } from '../transfer/entry.js';
import { type Activity, byZxid, describeWrites, optionsFor, timeOf } from './activities.js';
import { isAnotherClient, PAUSE_MS_MAX, SLOW_PAUSE_MS_MAX } from './loops.js';
import {
  changesOf,
  haveCommonPath,
  isAlone,
  isFull,
  isLarge,
  isLoss,
  type Operation,
  operationAt,
  topOf,
  type Write,
} from './operations.js';
import type { Timeline } from './timeline.js';

export interface Doubts {
  readonly notes: readonly string[];
  /** Some of the mistake probably stays, so the exit code must not be 0. */
  readonly isIncomplete: boolean;
  /** If the default takes back only a reaction to a deletion: the zxid before that deletion. */
  readonly betterAt?: bigint | undefined;
}

/** Where the earlier state is from. `foreign` is a backup of another cluster. */
export type Origin = 'history' | 'backup' | 'foreign';

interface Doubt {
  readonly note: string;
  readonly isIncomplete?: boolean;
}

/** As many as a note gives examples of znodes. */
const NAMED_MAX = 3;

/** @param given - What the user has asked for. Undefined if zkl has chosen `at`. */
export function doubtsAbout(
  listing: ChangeListing,
  timeline: Timeline,
  at: bigint,
  given: Until | undefined,
  origin: Origin = 'history',
): Doubts {
  const discarded = origin === 'backup' ? discardedWrite(listing, at) : undefined;
  if (discarded !== undefined) return { notes: [discarded], isIncomplete: true };
  if (at < listing.rememberedAfter) return { notes: [], isIncomplete: false };
  const { operations, reactions } = timeline;
  const later = operations.filter((each) => lastOf(each).zxid > at);
  const isSplit = ({ zxid, parts }: Operation): boolean => parts.length > 1 && zxid <= at;
  const [first] = later.filter((each) => !isSplit(each)).sort(byZxid);
  // A given zxid may be a script's checkpoint between two steps, so a guess must not fail it.
  const ifDefault = (zxid: bigint, doubt: Doubt | undefined): Doubt | undefined =>
    given === undefined && at === zxid - 1n ? doubt : doubt && { note: doubt.note };
  // A user who has chosen the moment is not sent back to what other clients did well before.
  const mayBelong = (write: Pick<Write, 'author' | 'timeMs'>, next: Write): boolean =>
    given === undefined || write.author === next.author || next.timeMs - write.timeMs <= PAUSE_MS_MAX;
  const cause = first && first.zxid > at ? reactions.causeOf(first.writes) : undefined;
  const before =
    first &&
    (cause
      ? reaction(cause)
      : (inside(first, at) ??
        earlierDeletions(listing, operations, first, at, mayBelong) ??
        earlierPart(operations, first, at, given !== undefined)));
  const doubts = [
    given && cause === undefined ? namedItself(timeline, at, given) : undefined,
    ...later.filter(isSplit).map((each) => withoutOthers(each, at, ifDefault(each.parts.at(-1)!, restOfLoop(each)))),
    first && ifDefault(first.zxid, before),
    given === undefined ? joined(operations, at) : undefined,
    ...(first && given === undefined && before === undefined ? aroundDefault(timeline, at) : []),
    first && cut(first, at),
  ].filter((doubt) => doubt !== undefined);
  // A backup lacks no value.
  const partial = origin === 'history' ? partialNote(listing, at) : undefined;
  if (partial !== undefined) doubts.push({ note: partial, isIncomplete: true });
  return {
    notes: doubts.map(({ note }) => note),
    isIncomplete: doubts.some(({ isIncomplete }) => isIncomplete),
    betterAt: cause && given === undefined ? cause[0]!.zxid - 1n : undefined,
  };
}

/** Undefined unless a write was in a leader's log only, and its epoch has ended without it. */
function discardedWrite({ epochEnds }: ChangeListing, zxid: bigint): string | undefined {
  if (!epochEnds.some((end) => epochOf(end) === epochOf(zxid) && end < zxid)) return undefined;
  return `The cluster never committed zxid ${hexZxid(zxid)}, so some values may be wrong. Pass an earlier --at, or another server's data directory.`;
}

/**
 * People paste the zxid or the time of the mistake itself, which is the state after it. But the
 * `--at` of one change is also the zxid of the change before it, which is usually a good one.
 */
function namedItself({ operations, activities }: Timeline, at: bigint, given: Until): Doubt | undefined {
  const named = operations.find((each) => {
    const { zxid, timeMs } = lastOf(each);
    return 'zxid' in given ? zxid === at : timeMs === given.timeMs;
  });
  if (named === undefined) return undefined;
  const isFromList = ({ kind, writes: [first] }: Activity): boolean =>
    kind !== 'repeated' && first!.zxid === at + 1n && first!.author !== 0n;
  const offer = 'zxid' in given && activities.some(isFromList) ? '' : ` ${optionBefore(named)} goes back to before it.`;
  return { note: `The change at that very moment stays: ${describeWrites(named.writes)}.${offer}` };
}

function reaction(cause: readonly Write[]): Doubt {
  return {
    note: `This takes back what a client has written again after a deletion, and the deletion stays: ${describeAt(cause)}. ${optionBefore(cause[0]!)} goes back to before the deletion.`,
    isIncomplete: true,
  };
}

/** The last write may be a heartbeat after the mistake, or the end of a script that went wrong. */
function aroundDefault(timeline: Timeline, at: bigint): (Doubt | undefined)[] {
  const { activities, reactions } = timeline;
  const found = activities.find(({ writes }) => writes.some(({ zxid }) => zxid === at + 1n));
  if (found === undefined) return [];
  const { kind, writes } = found;
  const what = `This is only the last of ${describeWrites(writes)} since ${timeOf(writes[0]!)}`;
  if (kind === 'operation' || writes[0]!.zxid > at) return [otherClientsBefore(timeline, writes)];
  if (kind === 'series')
    return [
      { note: `${what}. ${optionBefore(writes[0]!)} takes back all of them.` },
      otherClientsBefore(timeline, writes),
    ];
  const other = reactions.lastChange(activities);
  if (other === undefined) return [{ note: `${what}.` }];
  // --by would leave each znode that the heartbeat has written since.
  const beating = new Set(changesOf(writes.slice(-1)).map(({ path }) => path));
  const isOverwritten = changesOf(other).every(({ path }) => beating.has(path));
  const options = isOverwritten ? optionBefore(other[0]!) : optionsFor(other).join(' ');
  const note = `${what}, which may be a heartbeat or a counter. The last other change stays: ${describeAt(other)}. If that is the mistake, pass ${options}.`;
  return [{ note }, otherClientsBefore(timeline, other)];
}

/**
 * A service's first write after a mistake looks the same as a mistake after a good write. So this
 * names what other clients did shortly before its author began to write, or since, and offers no
 * `--at`. A large write is no service's, and a deletion supersedes the changes of its znodes.
 */
function otherClientsBefore({ activities, reactions }: Timeline, writes: readonly Write[]): Doubt | undefined {
  if (writes.some(isLarge)) return undefined;
  const authors = new Set(writes.map(({ author }) => author));
  const isOwn = ([write]: readonly Write[]): boolean => authors.has(write!.author);
  const sinceMs = (activities.find((each) => isOwn(each.writes))?.writes ?? writes)[0]!.timeMs - SLOW_PAUSE_MS_MAX;
  const deleted = new Set(
    changesOf(writes)
      .filter(isLoss)
      .map(({ path }) => path),
  );
  const stays = (path: string): boolean => path === '' || (!deleted.has(path) && stays(parentOf(path)));
  const others = reactions
    .candidates(activities)
    .filter((each) => !isOwn(each) && each[0]!.zxid < writes[0]!.zxid && each.at(-1)!.timeMs >= sinceMs)
    .filter((each) => changesOf(each).some(({ path }) => stays(path)));
  if (others.length === 0) return undefined;
  const named = others.slice(-NAMED_MAX).reverse().map(describeAt);
  const more = others.length > NAMED_MAX ? `; and ${others.length - NAMED_MAX} more` : '';
  return {
    note: `Earlier changes of other clients stay: ${named.join('; ')}${more}. If one is the mistake, take its --at and its client for --by from the list in \`history <path> -R\`.`,
  };
}

function describeAt(writes: readonly Write[]): string {
  return `${describeWrites(writes)} at ${timeOf(writes[0]!)}`;
}

/** Drops a mere note about a loop if that was another client's, such as a cleanup job. */
function withoutOthers({ writes }: Operation, at: bigint, doubt: Doubt | undefined): Doubt | undefined {
  const earlier = writes.filter(({ zxid }) => zxid <= at).map(({ author }) => author);
  const isJob = earlier.length > 1 && isAnotherClient(earlier, writes[earlier.length]!.author);
  return doubt?.isIncomplete !== true && isJob ? undefined : doubt;
}

function inside(operation: Operation, at: bigint): Doubt | undefined {
  if (operation.zxid > at) return undefined;
  return {
    note: `That moment is within a change: ${describeWrites(operation.writes)}. ${optionBefore(operation)} goes back to before all of it.`,
  };
}

function restOfLoop(operation: Operation): Doubt {
  const isIncomplete = operation.loop !== 'recurring';
  return {
    note: `The earlier deletions of ${isIncomplete ? 'a loop' : 'what looks like a recurring cleanup'} stay: it has ${describeWrites(operation.writes)} since ${timeOf(operation)}. ${optionBefore(operation)} takes back all of it.`,
    isIncomplete,
  };
}

function joined(operations: readonly Operation[], at: bigint): Doubt | undefined {
  const operation = operations.find(({ zxid, writes }) => zxid === at + 1n && writes.length > 1);
  if (operation === undefined) return undefined;
  const last = lastOf(operation);
  const between = operations.filter(({ zxid }) => zxid > operation.zxid && zxid < last.zxid).length;
  const others =
    between === 0 ? '' : `, and ${countOf(between, 'other change', 'other changes')} of that time would go back too`;
  return {
    note: `${operation.writes.length} writes from ${timeOf(operation)} to ${timeOf(last)} count as one change${others}. ${optionBefore(last)} takes back only the last.`,
  };
}

function cut(operation: Operation, at: bigint): Doubt | undefined {
  const { isCut, zxid } = operation;
  if (isCut === 'no' || at < zxid - 1n) return undefined;
  return {
    note: `The change at ${timeOf(operation)} ${isCut} began before the change history does, and what it did until then is not restored. For all of it, pass --from with a backup or a copy of a data directory.`,
    isIncomplete: isCut === 'probably',
  };
}

/** Undefined unless the listing may lack values that have changed since `at`. */
export function partialNote({ partialThrough }: ChangeListing, at: bigint): string | undefined {
  if (at >= partialThrough) return undefined;
  return `Up to zxid ${hexZxid(partialThrough)}, the servers have forgotten changes of TTL znodes or of containers with a value, so those may be missing or newer. A backup or a copy of a data directory has them: see --from.`;
}

/** Finds the deletions before `at` that emptied a znode which the operation deletes alone. */
function earlierDeletions(
  { changes }: ChangeListing,
  operations: readonly Operation[],
  operation: Operation,
  at: bigint,
  mayBelong: (write: PastChange, next: Write) => boolean,
): Doubt | undefined {
  const emptied = new Set(operation.writes.filter(isAlone).map((write) => write.changes[0]!.path));
  if (emptied.size === 0) return undefined;
  // A write that also creates or sets is no part of a deletion. A job ends its pause that way.
  const mixed = new Set(changes.filter(({ type }) => type !== 'deleted').map(({ zxid }) => zxid));
  const lost = new Map<string, PastChange>();
  for (const change of changes) {
    if (change.zxid > at) break;
    lost.delete(change.path);
    let above = isLoss(change) && !mixed.has(change.zxid) ? parentOf(change.path) : '';
    while (above !== '' && !emptied.has(above)) above = parentOf(above);
    if (above !== '') lost.set(change.path, change);
  }
  const [oldest] = lost.values();
  if (oldest === undefined) return undefined;
  const start = operationAt(operations, oldest.zxid) ?? oldest;
  const what = `${countOf(lost.size, 'znode', 'znodes')}, such as ${showName(oldest.path)}`;
  const newest = [...lost.values()].at(-1)!;
  if (!mayBelong(newest, operation.writes[0]!)) return undefined;
  return {
    note: `Deleted before this change, from ${timeOf(oldest)} on, and not restored: ${what}. ${optionBefore(start)} goes back to before that.`,
    isIncomplete: newest.caller === operation.caller && operation.timeMs - newest.timeMs <= SLOW_PAUSE_MS_MAX,
  };
}

/** Finds an operation shortly before `at` that this one may continue. */
function earlierPart(
  operations: readonly Operation[],
  operation: Operation,
  at: bigint,
  isGiven: boolean,
): Doubt | undefined {
  const damaged = new Set(damagedPaths(operation));
  const hasCreatedThem = ({ changes }: Write): boolean =>
    changes.some(({ type, path }) => type === 'created' && damaged.has(path));
  let start = operation;
  let isIncomplete = false;
  for (const each of operations.toReversed()) {
    const last = lastOf(each);
    if (last.zxid > at || each.caller !== operation.caller || start.timeMs - last.timeMs > SLOW_PAUSE_MS_MAX) continue;
    // Going back further would delete the znodes that are to return.
    if (each.writes.some(hasCreatedThem)) break;
    const isOwn = last.author === start.writes[0]!.author;
    // One `apply` has one author, but each deletion of a shell loop has its own.
    if (!isOwn && !(deletes(each) && deletes(start))) continue;
    const isSameMistake = operation.timeMs - last.timeMs <= SLOW_PAUSE_MS_MAX && isResumed(each, operation);
    isIncomplete ||= isSameMistake;
    if (!isOwn && isGiven && !isSameMistake) continue;
    if (each.writes.some(isLarge) || (deletes(each) && deletes(start))) {
      start = each;
      for (const path of damagedPaths(each)) damaged.add(path);
    }
  }
  if (start === operation) return undefined;
  return {
    note: `Some changes shortly before stay, from ${timeOf(start)} on, beginning with ${describeWrites(start.writes)}. If they are part of the mistake, pass ${optionBefore(start)}.`,
    isIncomplete,
  };
}

/** What an operation deletes, or overwrites in bulk. One `set` may correct a wrong creation. */
function damagedPaths({ writes }: Operation): string[] {
  return writes.flatMap((write) => {
    const isBulk = isLarge(write);
    return write.changes.filter((each) => isLoss(each) || (isBulk && each.type === 'set')).map(({ path }) => path);
  });
}

/** Whether two operations look like one loop, or one `apply`, with a pause in it. */
function isResumed(earlier: Operation, later: Operation): boolean {
  const [before, after] = [lastOf(earlier), later.writes[0]!];
  if (!isLarge(before)) {
    if (after.timeMs - before.timeMs > PAUSE_MS_MAX || earlier.loop === 'recurring') return false;
    // A loop over several parents deletes all children of each, or the same child of each.
    if (earlier.loop !== undefined) return later.loop !== undefined && later.loop !== 'recurring';
    const [one, other] = [topOf(before), topOf(lastOf(later))];
    return one !== other && nameOf(one) === nameOf(other) && deletes(earlier) && deletes(later);
  }
  if (haveCommonPath(before, after)) return false;
  if (isFull(before) && !isByHand(after, before)) return true;
  // The last transaction of an `apply` may be small.
  if (!isLarge(after) && (earlier.writes.length === 1 || after.counted.length < 2)) return false;
  return before.counted.at(-1)!.type === after.counted[0]!.type;
}

/**
 * Whether a write changes one znode or subtree that an earlier write has not begun to delete. The
 * last transaction of an `apply` can be full too, so this is rather the next command.
 */
function isByHand(write: Write, earlier: Write): boolean {
  const top = topOf(write);
  const endsWithDeletion = ({ changes }: Write): boolean => changes.at(-1)!.type === 'deleted';
  if (endsWithDeletion(earlier) && endsWithDeletion(write) && isBelow(topOf(earlier), top)) return false;
  const isNewAncestor = ({ type, path }: PastChange): boolean => type === 'created' && isBelow(top, path);
  return write.changes.every((change) => change.path === top || isBelow(change.path, top) || isNewAncestor(change));
}

function deletes({ writes }: Operation): boolean {
  return changesOf(writes).some(({ type }) => type === 'deleted');
}

function lastOf({ writes }: Operation): Write {
  return writes.at(-1)!;
}

function optionBefore({ zxid }: Pick<PastChange, 'zxid'>): string {
  return `--at ${hexZxid(zxid - 1n)}`;
}
