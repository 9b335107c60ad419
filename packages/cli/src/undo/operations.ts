/**
 * Groups the writes to a subtree into operations: what one command or script did. Authors tell
 * commands apart, but a shell loop has many, and a program makes good and bad writes as one. So
 * this is a guess, and `doubts.ts` names the alternatives.
 */
import type { ChangeListing, PastChange } from '@zkl/client-sdk/internal';
import { epochOf } from '../base/zxid.js';
import { isBelow, parentOf } from '../transfer/entry.js';
import { joinLoops, type Loop, PACE_FACTOR, PAUSE_MS_MAX, SLOW_PAUSE_MS_MAX, type Step } from './loops.js';

/** The changes of one zxid. */
export interface Write extends Pick<PastChange, 'zxid' | 'timeMs' | 'caller' | 'author'> {
  readonly changes: readonly PastChange[];
  /** Those that are not the routine of a recipe. */
  readonly counted: readonly PastChange[];
}

/** `zxid` and `timeMs` are those of its first write. */
export interface Operation extends Pick<PastChange, 'zxid' | 'timeMs' | 'caller'> {
  /** Oldest first. Writes of other operations may lie between them. */
  readonly writes: readonly Write[];
  /** Whether it began before the change history does. */
  readonly isCut: 'no' | 'possibly' | 'probably';
  readonly loop: Loop | undefined;
  /** The first zxid of each part. Without `--at`, only the last part is taken back. */
  readonly parts: readonly bigint[];
}

/** A write that is at least this large may be one of several transactions of a command. */
const LARGE_CHANGES = 256;
const LARGE_BYTES = 2 * 1024 * 1024;
/** From this many writes on, an operation has a pace, and a much longer pause ends it. */
const PACE_WRITES = 10;
/** How many operations may come between two transactions of one command. */
const BETWEEN_MAX = 1_000;
/** `apply` ends a transaction at 1,024 operations, or up to four before that. */
const FULL_OPERATIONS = { min: 1_020, max: 1_024 };

/** An operation whose earlier writes are still being collected. */
class Group implements Step {
  /** Newest first. */
  readonly writes: Write[] = [];
  createdZxid = 0n;
  #longestPauseMs = 0;
  #creations = 0;
  #isEmptying = false;

  get first(): Write {
    return this.writes.at(-1)!;
  }

  get last(): Write {
    return this.writes[0]!;
  }

  get parent(): string | undefined {
    return deletesOnly(this.last.counted) ? parentOf(topOf(this.last)) : undefined;
  }

  /** The longest pause that fits its writes so far. */
  get paceMs(): number {
    return Math.min(SLOW_PAUSE_MS_MAX, Math.max(PAUSE_MS_MAX, PACE_FACTOR * this.#longestPauseMs));
  }

  /**
   * A deletion cannot have begun before its znodes existed, which ends it where an application
   * creates and deletes all the time. But clients may add a few to a subtree that is being emptied.
   */
  get isClosed(): boolean {
    return this.createdZxid > 0n || this.#creations > (this.#isEmptying ? 3 + this.writes.length / 10 : 0);
  }

  accepts({ caller, timeMs }: Write, pauseMs: number): boolean {
    return !this.isClosed && caller === this.first.caller && this.first.timeMs - timeMs <= pauseMs;
  }

  add(write: Write): void {
    this.#longestPauseMs = Math.max(this.#longestPauseMs, (this.writes.at(-1) ?? write).timeMs - write.timeMs);
    this.#isEmptying ||= isAlone(write) && write.changes[0]!.deleted!.sequence > 0;
    this.writes.push(write);
  }

  /** An earlier write has created a znode that it deletes. */
  onCreated(path: string, zxid: bigint): void {
    this.#creations += 1;
    if (path === topOf(this.last)) this.createdZxid = zxid;
  }
}

/**
 * The operations, ordered by their last write. A write belongs to a later operation of its caller
 * in three cases:
 *
 * - It deletes below a znode that the operation deletes alone, as ZooKeeper's clients delete a
 *   subtree. Other writes may come between.
 * - It is large, like each transaction of an `apply` except the last.
 * - It is in a loop over the children of a znode. Unless that has emptied the znode, it may be
 *   a cleanup job with a mistake at its end, so each of its steps is a part of its own.
 */
export function operationsOf(
  root: string,
  listing: ChangeListing,
  isRoutine: (change: PastChange) => boolean,
  hasChildren: (path: string) => boolean,
): Operation[] {
  const groups: Group[] = [];
  const deletedBy = new Map<string, Group>();
  const deletedAloneBy = new Map<string, Group>();
  /** The group of the oldest counted write. */
  let oldest: Group | undefined;
  for (const write of writesOf(listing.changes, isRoutine).reverse()) {
    for (const { type, path } of write.changes) {
      if (type !== 'created') continue;
      deletedBy.get(path)?.onCreated(path, write.zxid);
      deletedBy.delete(path);
      deletedAloneBy.delete(path);
    }
    let group = emptiedFor(write, deletedAloneBy) ?? (isLarge(write) ? continuation(write, groups, oldest) : undefined);
    if (group === undefined && write.counted.length === 0) continue;
    if (group === undefined) groups.push((group = new Group()));
    group.add(write);
    for (const change of write.changes) if (isLoss(change)) deletedBy.set(change.path, group);
    if (isAlone(write)) deletedAloneBy.set(topOf(write), group);
    if (write.counted.length > 0) oldest = group;
  }
  return joinLoops(groups.reverse(), hasChildren).map(({ steps, loop }) => {
    const writes = steps.flatMap((step) => step.writes).sort((a, b) => Number(a.zxid - b.zxid));
    const { zxid, timeMs, caller } = writes[0]!;
    const mayBeCut = !steps.some(({ isClosed }) => isClosed) && (writes.length > 1 || steps[0] === oldest);
    const isCut = mayBeCut ? judgeStart(root, writes, steps[0]!.paceMs, listing) : 'no';
    const parts = loop === 'emptying' && isCut === 'no' ? [zxid] : steps.map(({ first }) => first.zxid);
    return { zxid, timeMs, caller, writes, isCut, loop, parts };
  });
}

/** The operation that deletes an ancestor of what this write deletes. */
function emptiedFor(write: Write, deletedAloneBy: ReadonlyMap<string, Group>): Group | undefined {
  if (!deletesOnly(write.changes) || !write.changes.some(isLoss)) return undefined;
  for (let above = parentOf(topOf(write)); above !== ''; above = parentOf(above)) {
    const group = deletedAloneBy.get(above);
    if (group?.accepts(write, group.writes.length < PACE_WRITES ? SLOW_PAUSE_MS_MAX : group.paceMs)) return group;
  }
  return undefined;
}

/**
 * The operation that continues a large write: the next one, or after a full transaction also one
 * that follows the writes of other clients. After a longer pause, a stalled `apply` looks like a
 * correct one that a mistake has followed. Another client continues it only as in a shell loop.
 */
function continuation(write: Write, groups: readonly Group[], next: Group | undefined): Group | undefined {
  const later = groups
    .slice(-BETWEEN_MAX)
    .filter((group) => group.accepts(write, PAUSE_MS_MAX))
    .sort((a, b) => Number(a.first.zxid - b.first.zxid));
  const isOwn = ({ first }: Group): boolean => first.author === write.author;
  const adjacent = later.find((group) => group === next && (isOwn(group) || isNextPass(write, group.first)));
  if (!isFull(write) && bytesOf(write) < LARGE_BYTES) return adjacent;
  const mayBeRest = (first: Write): boolean => (isFull(write) ? first.counted.length > 1 : isLarge(first));
  return later.filter(isOwn).find(({ first }) => mayBeRest(first) && !haveCommonPath(write, first)) ?? adjacent;
}

/** Whether a large write and the next one look like the same command for two subtrees. */
function isNextPass(write: Write, next: Write): boolean {
  if (isLarge(next)) return !haveCommonPath(write, next);
  return deletesOnly(write.changes) && deletesOnly(next.changes) && parentOf(topOf(write)) === parentOf(topOf(next));
}

/** The changes by which the writes are described. */
export function changesOf(writes: readonly Write[]): PastChange[] {
  return writes.flatMap((write) => (write.counted.length > 0 ? write.counted : write.changes));
}

/** The operation that a write belongs to. */
export function operationAt(operations: readonly Operation[], zxid: bigint): Operation | undefined {
  return operations.find(({ writes }) => writes.some((write) => write.zxid === zxid));
}

/** One command writes no znode twice, so such writes belong to different commands. */
export function haveCommonPath(one: Write, other: Write): boolean {
  const paths = new Set(one.counted.map(({ path }) => path));
  return other.counted.some(({ path }) => paths.has(path));
}

/** Whether a write has as many operations as `apply` puts into one transaction. */
export function isFull({ changes }: Write): boolean {
  const operations = changes.reduce((sum, { type }) => sum + (type === 'created' ? 1 : 2), 0);
  return operations >= FULL_OPERATIONS.min && operations <= FULL_OPERATIONS.max;
}

/** A write deletes children before their parent. */
export function topOf({ changes }: Write): string {
  return changes.at(-1)!.path;
}

/** Whether a write deletes one znode and nothing else. */
export function isAlone({ changes }: Write): boolean {
  return changes.length === 1 && changes[0]!.type === 'deleted';
}

export function isLarge(write: Write): boolean {
  return write.counted.length >= LARGE_CHANGES || bytesOf(write) >= LARGE_BYTES;
}

function bytesOf({ counted }: Write): number {
  return counted.reduce((sum, each) => sum + each.dataLength + (each.previousData?.length ?? 0), 0);
}

/** Whether a change is a deletion, other than an expiry, an acknowledgement or a cleanup. */
export function isLoss({ deleted, previousData }: PastChange): boolean {
  return (
    deleted !== undefined &&
    !deleted.expired &&
    !deleted.afterEphemeral &&
    !(deleted.container && !previousData?.length)
  );
}

function deletesOnly(changes: readonly PastChange[]): boolean {
  return changes.length > 0 && changes.every(({ type }) => type === 'deleted');
}

function writesOf(changes: readonly PastChange[], isRoutine: (change: PastChange) => boolean): Write[] {
  const writes: (Write & { changes: PastChange[]; counted: PastChange[] })[] = [];
  for (const change of changes) {
    const { zxid, timeMs, caller, author } = change;
    if (writes.at(-1)?.zxid !== zxid) writes.push({ zxid, timeMs, caller, author, changes: [], counted: [] });
    writes.at(-1)!.changes.push(change);
    if (!isRoutine(change)) writes.at(-1)!.counted.push(change);
  }
  return writes;
}

/** Judges whether the writes are the remainder of an operation that began before the listing. */
function judgeStart(
  root: string,
  writes: readonly Write[],
  paceMs: number,
  listing: ChangeListing,
): Operation['isCut'] {
  const { rememberedAfter, sinceMs } = listing;
  const first = writes[0]!;
  if (rememberedAfter === 0n || first.timeMs - sinceMs > SLOW_PAUSE_MS_MAX) return 'no';
  const changes = writes.flatMap((write) => write.changes);
  const deletedChildren = new Map<string, number>();
  for (const { type, path } of changes)
    if (type === 'deleted') deletedChildren.set(parentOf(path), (deletedChildren.get(parentOf(path)) ?? 0) + 1);
  // The sequence counter of a znode is the number of children that it has ever had.
  const lacksChildren = ({ path, deleted }: PastChange): boolean =>
    (deleted?.sequence ?? 0) > (deletedChildren.get(path) ?? 0);
  const top = changes.at(-1)!;
  if (top.type === 'deleted' && top.path === root && !changes.some(lacksChildren)) return 'no';
  const isEmptiedBefore = writes.some((write) => isAlone(write) && lacksChildren(write.changes[0]!));
  if (first.timeMs - sinceMs > paceMs) return isEmptiedBefore ? 'possibly' : 'no';
  // The history of a restarted server begins at a snapshot, which is rarely within a command.
  if (epochOf(first.zxid) !== epochOf(rememberedAfter)) return 'possibly';
  const isOneZnode = writes.length === 1 && changes.every(({ path }) => path === top.path || isBelow(path, top.path));
  return isEmptiedBefore || !isOneZnode || (top.type === 'deleted' && first.zxid === rememberedAfter + 1n)
    ? 'probably'
    : 'possibly';
}
