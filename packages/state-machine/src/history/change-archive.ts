import * as c from './change-fields.js';
import { ChangeView } from './change-view.js';

/** The approximate memory of an archived change, apart from its path, data and caller. */
const OVERHEAD_BYTES = 700;

/** A copy of a change's row, whose offsets point into `bytes`. */
interface ArchivedChange {
  readonly row: Int32Array;
  readonly bytes: Uint8Array;
}

/**
 * Keeps the latest changes of persistent znodes after the change history has evicted them, so that
 * locks and leases do not erase the earlier values of a setting.
 *
 * The limits include the persistent changes that the history still holds. A load of persistent
 * writes therefore leaves the archive empty, and copies nothing.
 *
 * Together with the history, the changes of a path have no gap, or a read at a past zxid would be
 * wrong: if a change is not archived, all earlier ones of its path are dropped.
 */
export class ChangeArchive {
  readonly #changesMax: number;
  readonly #bytesMax: number;
  /** Oldest first, as are the lists in `#byPathHash`. */
  readonly #changes = new Set<ArchivedChange>();
  readonly #byPathHash = new Map<number, ArchivedChange[]>();
  #count = 0;
  #bytes = 0;

  constructor(changesMax: number, bytesMax: number) {
    this.#changesMax = changesMax;
    this.#bytesMax = bytesMax;
  }

  /** Returns the archived changes of a path, newest first. They have no ACLs. */
  *changesOf(path: Uint8Array): Generator<ChangeView> {
    for (const { row, bytes } of [...this.#changes].reverse()) {
      if (row[c.PATH_LENGTH] !== path.length || path.some((byte, i) => byte !== bytes[i])) continue;
      const view = new ChangeView();
      view.point(row, 0, bytes, undefined);
      yield view;
    }
  }

  /** Counts a change that the history has recorded in the row at `at`. */
  onRecorded(rows: Int32Array, at: number, isPersistent: boolean): void {
    const bytes = isPersistent ? OVERHEAD_BYTES + lengthOf(rows, at) : 0;
    rows[at + c.ARCHIVE_BYTES] = bytes;
    if (isPersistent) this.#count += 1;
    this.#bytes += bytes;
  }

  /** Stops counting a change that is rolled back or dropped. */
  onRemoved(rows: Int32Array, at: number): void {
    const bytes = rows[at + c.ARCHIVE_BYTES]!;
    if (bytes !== 0) this.#count -= 1;
    this.#bytes -= bytes;
  }

  /** Takes the history's oldest change. Its bytes in `ring` must not be overwritten yet. */
  onEvicted(rows: Int32Array, at: number, ring: Uint8Array): void {
    const pathHash = rows[at + c.PATH_HASH]!;
    if (rows[at + c.ARCHIVE_BYTES] === 0) {
      while (this.#byPathHash.has(pathHash)) this.#dropOldestOf(pathHash);
      return;
    }
    if (this.#changes.size > 0) this.#trim();
    if (this.#isOverLimit) return this.onRemoved(rows, at);
    const change = copyOf(rows, at, ring);
    this.#changes.add(change);
    const earlier = this.#byPathHash.get(pathHash);
    if (earlier === undefined) this.#byPathHash.set(pathHash, [change]);
    else earlier.push(change);
  }

  /** Forgets all changes. The history must be empty too. */
  clear(): void {
    this.#changes.clear();
    this.#byPathHash.clear();
    this.#count = this.#bytes = 0;
  }

  get #isOverLimit(): boolean {
    return this.#count > this.#changesMax || this.#bytes > this.#bytesMax;
  }

  #trim(): void {
    for (const { row } of this.#changes) {
      if (!this.#isOverLimit) return;
      this.#dropOldestOf(row[c.PATH_HASH]!);
    }
  }

  #dropOldestOf(pathHash: number): void {
    const changes = this.#byPathHash.get(pathHash)!;
    const oldest = changes.shift()!;
    if (changes.length === 0) this.#byPathHash.delete(pathHash);
    this.#changes.delete(oldest);
    this.onRemoved(oldest.row, 0);
  }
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
