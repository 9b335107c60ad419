import { ZXID_ZERO, type Zxid } from '@zkl/wire';
import { pathHashOf } from '../store/node-table.ts';
import * as c from './change-fields.ts';
import { ChangeView } from './change-view.ts';
import { hashOf, LostValues, SLASH } from './lost-values.ts';

/** The approximate memory of an archived change, apart from its path, data and caller. */
const OVERHEAD_BYTES = 700;
/** Dropping extras takes a pass over the archive, so it leaves only this part of their limits. */
const EXTRAS_KEPT_SHARE = 7 / 8;

/** A copy of a change's row, whose offsets point into `bytes`. */
interface ArchivedChange {
  readonly row: Int32Array;
  readonly bytes: Uint8Array;
}

/** Reads the archive in the order of the log. */
export type ArchiveReader = Pick<ChangeArchive, 'floor' | 'floorTimeMs' | 'length' | 'read' | 'lostValuesThrough'>;

/**
 * Keeps the latest changes of persistent znodes after the change history has evicted them, so that
 * locks and leases erase neither the earlier values of a setting nor the deletion of a subtree.
 *
 * The limits include the persistent changes that the history still holds. A load of persistent
 * writes therefore leaves the archive empty, and copies nothing.
 *
 * The *extras* are the deletions of containers and TTL znodes that belong to a change of a
 * persistent znode. They have the same limits once more, so that they displace only each other.
 *
 * Together with the history, `changesOf` a path have no gap, or a read at a past zxid would be
 * wrong: if a change is not archived, all earlier ones of its path are left out there.
 */
export class ChangeArchive {
  readonly #changesMax: number;
  readonly #bytesMax: number;
  /** Oldest first, as are the lists in `#byPathHash`. The first `#dropped` slots are empty. */
  #changes: (ArchivedChange | undefined)[] = [];
  #dropped = 0;
  readonly #byPathHash = new Map<number, ArchivedChange[]>();
  readonly #lostValues = new LostValues();
  /**
   * The containers whose next deletion will be archived, oldest first. A key is the hash of a path,
   * or of a parent's path and a slash for any one of its children.
   */
  readonly #awaited = new Set<number>();
  #count = 0;
  #bytes = 0;
  #extraCount = 0;
  #extraBytes = 0;
  #clearedAt: { readonly zxid: Zxid; readonly timeMs?: number | undefined } = { zxid: ZXID_ZERO };
  /** The row of the last change that was dropped, if `#hasDropped`. */
  readonly #floorRow = new Int32Array(c.STRIDE);
  #hasDropped = false;
  /** The last write that deleted a persistent znode. */
  #deletingEpoch = 0;
  #deletingCounter = 0;

  constructor(changesMax: number, bytesMax: number) {
    this.#changesMax = changesMax;
    this.#bytesMax = bytesMax;
  }

  /** The archive and the history have every change of a persistent znode after this zxid. */
  get floor(): Zxid {
    return this.#hasDropped ? viewOf(this.#floorRow).zxid : this.#clearedAt.zxid;
  }

  /** The time of `floor`, if it is known. */
  get floorTimeMs(): number | undefined {
    return this.#hasDropped ? viewOf(this.#floorRow).timeMs : this.#clearedAt.timeMs;
  }

  get length(): number {
    return this.#changes.length - this.#dropped;
  }

  /** Points `view` at a change, which has no ACLs. The oldest has the index 0. */
  read(index: number, view: ChangeView): boolean {
    const change = this.#changes[this.#dropped + index];
    if (change !== undefined) view.point(change.row, 0, change.bytes, undefined);
    return change !== undefined;
  }

  /** Up to this zxid, a subtree may lack changes of TTL znodes and of containers with a value. */
  lostValuesThrough(root: Uint8Array): Zxid {
    return this.#lostValues.through(root);
  }

  /** Returns the archived changes of a path, newest first. They have no ACLs. */
  *changesOf(path: Uint8Array): Generator<ChangeView> {
    const changes = this.#byPathHash.get(pathHashOf(path)) ?? [];
    for (let at = changes.length - 1; at >= 0; at--) {
      const { row, bytes } = changes[at]!;
      if (row[c.PATH_LENGTH] === path.length && path.every((byte, i) => byte === bytes[i])) yield viewOf(row, bytes);
    }
  }

  /** Counts a change that the history has recorded in the row at `at`. */
  onRecorded(rows: Int32Array, at: number, isPersistent: boolean): void {
    const bytes = isPersistent ? OVERHEAD_BYTES + lengthOf(rows, at) : 0;
    rows[at + c.ARCHIVE_BYTES] = bytes;
    if (isPersistent) this.#count += 1;
    this.#bytes += bytes;
  }

  /**
   * A write that deletes a persistent znode may be a mistake, so the containers and TTL znodes that
   * it deletes are archived too.
   *
   * @param earlier - How many rows before `at` belong to the same write.
   */
  onDeleted(rows: Int32Array, at: number, earlier: number): void {
    if (rows[at + c.EPOCH] === this.#deletingEpoch && rows[at + c.COUNTER] === this.#deletingCounter)
      return markExtra(rows, at);
    if (rows[at + c.ARCHIVE_BYTES] === 0) return;
    this.#deletingEpoch = rows[at + c.EPOCH]!;
    this.#deletingCounter = rows[at + c.COUNTER]!;
    for (let left = earlier, row = at; left > 0; left--) {
      row = (row === 0 ? rows.length : row) - c.STRIDE;
      if (rows[row + c.TYPE] === c.TYPE_DELETED) markExtra(rows, row);
    }
  }

  /** Stops counting a change that is rolled back or dropped. */
  onRemoved(rows: Int32Array, at: number): void {
    const bytes = rows[at + c.ARCHIVE_BYTES]!;
    if (bytes <= 0) return;
    this.#count -= 1;
    this.#bytes -= bytes;
  }

  /** Takes the history's oldest change. Its bytes in `ring` must not be overwritten yet. */
  onEvicted(rows: Int32Array, at: number, ring: Uint8Array): void {
    const pathHash = rows[at + c.PATH_HASH]!;
    if (rows[at + c.TYPE] === c.TYPE_DELETED && this.#awaited.size > 0) this.#markIfAwaited(rows, at, ring);
    if (rows[at + c.ARCHIVE_BYTES] === 0) {
      this.#byPathHash.delete(pathHash);
      return this.#lostValues.onLost(rows, at, ring);
    }
    const isExtra = rows[at + c.ARCHIVE_BYTES] === c.ARCHIVE_EXTRA;
    if (!isExtra) {
      while (this.length > 0 && this.#isOverLimit) this.#dropOldest();
      if (this.#isOverLimit) return this.#drop(rows, at);
    }
    const change = copyOf(rows, at, ring);
    this.#changes.push(change);
    this.#awaitContainers(change);
    const earlier = this.#byPathHash.get(pathHash);
    if (earlier === undefined) this.#byPathHash.set(pathHash, [change]);
    else earlier.push(change);
    if (!isExtra) return;
    this.#countExtra(change, 1);
    if (this.#extrasExceed(1)) this.#dropOldestExtras();
  }

  /** Forgets all changes, up to `floor`. The history must be empty too. */
  clear(floor: Zxid, timeMs?: number): void {
    this.#changes = [];
    this.#byPathHash.clear();
    this.#lostValues.clear();
    this.#awaited.clear();
    this.#count = this.#bytes = this.#dropped = this.#deletingEpoch = this.#deletingCounter = 0;
    this.#extraCount = this.#extraBytes = 0;
    this.#clearedAt = { zxid: floor, timeMs };
    this.#hasDropped = false;
  }

  get #isOverLimit(): boolean {
    return this.#count > this.#changesMax || this.#bytes > this.#bytesMax;
  }

  #extrasExceed(share: number): boolean {
    return this.#extraCount > share * this.#changesMax || this.#extraBytes > share * this.#bytesMax;
  }

  #countExtra({ bytes }: ArchivedChange, sign: 1 | -1): void {
    this.#extraCount += sign;
    this.#extraBytes += sign * (OVERHEAD_BYTES + bytes.length);
  }

  /** The floor stays. Even an empty container counts as lost, because `undo` needed it. */
  #dropOldestExtras(): void {
    this.#changes = this.#changes.filter((change) => {
      if (change === undefined) return false;
      const { row, bytes } = change;
      if (row[c.ARCHIVE_BYTES] !== c.ARCHIVE_EXTRA || !this.#extrasExceed(EXTRAS_KEPT_SHARE)) return true;
      this.#countExtra(change, -1);
      this.#lostValues.add(row, 0, bytes);
      const ofPath = this.#byPathHash.get(row[c.PATH_HASH]!);
      ofPath?.splice(0, ofPath.indexOf(change) + 1);
      if (ofPath?.length === 0) this.#byPathHash.delete(row[c.PATH_HASH]!);
      return false;
    });
    this.#dropped = 0;
  }

  /**
   * A container is needed to restore its children, and its counter shows which were sequential. An
   * empty znode may be the marker of a recipe, which only the container beside it shows.
   */
  #markIfAwaited(rows: Int32Array, at: number, ring: Uint8Array): void {
    if (rows[at + c.OWNER_COUNTER] !== 0 || rows[at + c.ARCHIVE_BYTES] !== 0) return;
    const start = rows[at + c.PATH]!;
    const end = start + rows[at + c.PATH_LENGTH]!;
    const isAwaited =
      this.#awaited.delete(hashOf(ring, start, end)) ||
      this.#awaited.delete(hashOf(ring, start, ring.lastIndexOf(SLASH, end - 1) + 1));
    if (isAwaited) markExtra(rows, at);
  }

  #awaitContainers({ row, bytes }: ArchivedChange): void {
    const parentEnd = bytes.lastIndexOf(SLASH, row[c.PATH_LENGTH]! - 1);
    const isDeletion = row[c.TYPE] === c.TYPE_DELETED;
    const isContainer = isDeletion && (row[c.DELETED_FLAGS]! & c.FLAG_CONTAINER) !== 0;
    if (isDeletion) this.#await(hashOf(bytes, 0, parentEnd));
    if (!isContainer && row[c.DATA_LENGTH]! <= 0 && row[c.PREVIOUS_LENGTH]! <= 0)
      this.#await(hashOf(bytes, 0, parentEnd + 1));
  }

  #await(hash: number): void {
    this.#awaited.delete(hash);
    this.#awaited.add(hash);
    // Each change adds at most two, so the oldest belongs to one that was dropped.
    if (this.#awaited.size > 2 * this.#changesMax) this.#awaited.delete(this.#awaited.values().next().value!);
  }

  #dropOldest(): void {
    const oldest = this.#changes[this.#dropped]!;
    this.#changes[this.#dropped++] = undefined;
    if (this.#dropped > this.length) [this.#changes, this.#dropped] = [this.#changes.slice(this.#dropped), 0];
    const pathHash = oldest.row[c.PATH_HASH]!;
    const ofPath = this.#byPathHash.get(pathHash);
    if (ofPath?.[0] === oldest) ofPath.shift();
    if (ofPath?.length === 0) this.#byPathHash.delete(pathHash);
    if (oldest.row[c.ARCHIVE_BYTES] === c.ARCHIVE_EXTRA) this.#countExtra(oldest, -1);
    this.#drop(oldest.row, 0);
  }

  /** This may run for every write, so it copies only a few words. */
  #drop(rows: Int32Array, at: number): void {
    for (let i = 0; i < c.MOMENT.length; i++) this.#floorRow[c.MOMENT[i]!] = rows[at + c.MOMENT[i]!]!;
    this.#hasDropped = true;
    this.onRemoved(rows, at);
  }
}

function markExtra(rows: Int32Array, at: number): void {
  if (rows[at + c.ARCHIVE_BYTES] === 0 && rows[at + c.OWNER_COUNTER] === 0)
    rows[at + c.ARCHIVE_BYTES] = c.ARCHIVE_EXTRA;
}

function viewOf(row: Int32Array, bytes: Uint8Array = new Uint8Array(0)): ChangeView {
  const view = new ChangeView();
  view.point(row, 0, bytes, undefined);
  return view;
}

function lengthOf(rows: Int32Array, at: number): number {
  const dataBytes = Math.max(0, rows[at + c.DATA_LENGTH]!) + Math.max(0, rows[at + c.PREVIOUS_LENGTH]!);
  return rows[at + c.PATH_LENGTH]! + dataBytes + rows[at + c.CALLER_LENGTH]!;
}

function copyOf(rows: Int32Array, at: number, ring: Uint8Array): ArchivedChange {
  const row = rows.slice(at, at + c.STRIDE);
  const bytes = new Uint8Array(lengthOf(row, 0));
  let offset = 0;
  for (const [start, length] of c.RANGES) {
    const range = ring.subarray(row[start], row[start]! + Math.max(0, row[length]!));
    bytes.set(range, offset);
    row[start] = offset;
    offset += range.length;
  }
  return { row, bytes };
}
