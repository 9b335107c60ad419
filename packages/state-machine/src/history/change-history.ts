import { compareZxids, ZXID_ZERO, type ChangeType, type Zxid } from '@zkl/wire';
import { assert } from '../assert.js';
import { ByteRing } from './byte-ring.js';
import * as c from './change-fields.js';
import type { ChangeView } from './change-view.js';
import * as f from '../store/node-fields.js';
import { copyBytes } from '../store/node-table.js';

/** How far before a change's own bytes the data may stand that it replaced, of the ring. So much earlier it is dropped. */
const REACH = 1 / 4;
/** Writes that take more of the ring are not copied as a whole. */
const WRITES_SHARE_MAX = 1 / 8;

export interface ChangeHistoryOptions {
  /** Changes that are kept at most. Default 100,000. */
  readonly changesMax?: number | undefined;
  /** Bytes that are kept at most of paths and data, with the writes that brought them. Default 64 MiB. Memory is taken as it is first used. */
  readonly bytesMax?: number | undefined;
}

/** A path as a range of bytes. */
export interface PathBytes {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** Data as a range of bytes. A length of -1 stands for null or none. */
export interface DataBytes {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly length: number;
}

/** A place in the history to go back to, while nobody has read beyond it. */
interface Place {
  readonly end: number;
  readonly ring: readonly [offset: number, mark: number];
  readonly writesAt: number;
}

const NO_BYTES = new Uint8Array(0);

/**
 * What was changed of late, in order: the base of watches. A bounded ring of rows of integers and a ring of bytes, so that a change makes no
 * object. Given to the state machine as its option `history`, which feeds it.
 *
 * Nearly all bytes that a change speaks of were written already, so they are not written again for each. The writes of a block are copied whole, once,
 * and changes point at the paths and data in them; and the data that a change replaced stand where the change before it of the same node points.
 *
 * A change is named by its *position*: a whole number that only grows (below 2^53), also over a restore. Kept are the positions from `first` to `end`,
 * `end` not included. The history is complete for every zxid after `floor`.
 *
 * ```ts
 * const view = new ChangeView();
 * let position = history.positionAfter(zxid); // undefined: gone, begin with a snapshot
 * while (position < history.end) if (history.read(position++, view)) tell(view.type, view.path, view.zxid);
 * ```
 */
export class ChangeHistory {
  readonly #rows: Int32Array;
  readonly #changesMax: number;
  readonly #ring: ByteRing;
  readonly #reachBytes: number;
  #first = 0;
  #end = 0;
  /** Where the rows of these two positions begin: a remainder each time would be much of what a change costs. */
  #firstAt = 0;
  #endAt = 0;
  /** The writes that are being applied, and where their copy stands; an offset of -1 while there is none. */
  #writes: Uint8Array = NO_BYTES;
  #writesAt = -1;
  #writesMark = 0;
  #newestEpoch = 0;
  #newestCounter = 0;
  #newestIndex = 0;
  /** Where the newest change's own bytes stand. */
  #own = 0;
  /** A change was too large for the ring: what is kept has a gap. */
  #isBroken = false;
  #floorEpoch = 0;
  #floorCounter = 0;
  #last: Zxid = ZXID_ZERO;

  constructor(options: ChangeHistoryOptions = {}) {
    this.#changesMax = options.changesMax ?? 100_000;
    const bytesMax = options.bytesMax ?? 1 << 26;
    assert(this.#changesMax >= 1, 'the change history must hold at least one change');
    this.#rows = new Int32Array(this.#changesMax * c.STRIDE);
    this.#ring = new ByteRing(bytesMax);
    this.#reachBytes = Math.floor(bytesMax * REACH);
  }

  /** Every change after this zxid is kept. Grows as the oldest are dropped. */
  get floor(): Zxid {
    return { epoch: this.#floorEpoch, counter: this.#floorCounter };
  }

  /** The last zxid applied, whether or not it changed any node. */
  get last(): Zxid {
    return this.#last;
  }

  /** The position of the oldest change kept. */
  get first(): number {
    return this.#first;
  }

  /** The position after the newest change: the next one's. */
  get end(): number {
    return this.#end;
  }

  /** The position of the first change after a zxid (`end` when there is none yet); undefined when the zxid is before the floor. */
  positionAfter(zxid: Zxid): number | undefined {
    if (compareZxids(zxid, this.floor) < 0) return undefined;
    let low = this.#first;
    let high = this.#end;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const at = this.#at(middle);
      const isAfter =
        this.#rows[at + c.EPOCH]! >>> 0 > zxid.epoch ||
        (this.#rows[at + c.EPOCH]! >>> 0 === zxid.epoch && this.#rows[at + c.COUNTER]! >>> 0 > zxid.counter);
      if (isAfter) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Points a view at a change; false when it is not kept, any more or yet. The view holds until the state machine applies again. */
  read(position: number, view: ChangeView): boolean {
    if (position < this.#first || position >= this.#end) return false;
    view.point(this.#rows, this.#at(position), this.#ring.bytes);
    return true;
  }

  /** The position of the newest change of a path before a position; undefined when none is kept. */
  lastOf(path: Uint8Array, before: number): number | undefined {
    const rows = this.#rows;
    const { bytes } = this.#ring;
    for (let position = Math.min(before, this.#end) - 1; position >= this.#first; position--) {
      const at = this.#at(position);
      if (rows[at + c.PATH_LENGTH] !== path.length) continue;
      const start = rows[at + c.PATH]!;
      // From its end on: paths of one tree mostly begin alike.
      let i = path.length - 1;
      while (i >= 0 && bytes[start + i] === path[i]) i--;
      if (i < 0) return position;
    }
    return undefined;
  }

  #at(position: number): number {
    return (position % this.#changesMax) * c.STRIDE;
  }

  /** Where the row after the one at `at` begins. */
  #after(at: number): number {
    const next = at + c.STRIDE;
    return next === this.#rows.length ? 0 : next;
  }

  /** What is applied from here on comes from these writes, until `advance`. For the state machine alone, as is all below. */
  begin(writes: Uint8Array): void {
    this.#writes = writes.length <= this.#ring.size * WRITES_SHARE_MAX ? writes : NO_BYTES;
    this.#writesAt = -1;
  }

  /**
   * Where the data stand that a change has written: the one at a position, given modulo 2^32, if it is of this zxid. -1 when it is not, or not kept any
   * more, or too far back for the next change to point there.
   */
  locateData(position: number, epoch: number, counter: number): number {
    const rows = this.#rows;
    const back = (this.#end - position) >>> 0;
    if (back === 0 || back > this.#end - this.#first) return -1;
    const from = this.#endAt - back * c.STRIDE;
    const at = from < 0 ? from + rows.length : from;
    if (rows[at + c.EPOCH] !== epoch || rows[at + c.COUNTER] !== counter) return -1;
    return this.#ring.since(rows[at + c.MARK]!) <= this.#reachBytes ? rows[at + c.DATA]! : -1;
  }

  /**
   * Adds a change. Copied is what does not stand in the writes that are being applied, and `previous` if `previousAt`, which is what `locateData` says of it,
   * is -1.
   */
  append(
    type: ChangeType,
    epoch: number,
    counter: number,
    path: PathBytes,
    data: DataBytes,
    previous: DataBytes,
    previousAt: number,
  ): void {
    const pathLength = path.end - path.start;
    const hasPath = path.bytes === this.#writes;
    const hasData = data.bytes === this.#writes;
    const pathBytes = hasPath ? 0 : pathLength;
    const dataBytes = hasData ? 0 : Math.max(0, data.length);
    const previousBytes = previousAt < 0 ? Math.max(0, previous.length) : 0;
    const mark = this.#makeRoom(pathBytes + dataBytes + previousBytes, hasPath || hasData);
    if (this.#isBroken) return;
    const own = this.#own;
    if (this.#end - this.#first === this.#changesMax) this.#dropOldest();
    const at = this.#endAt;
    const rows = this.#rows;
    this.#end++;
    this.#endAt = this.#after(at);
    rows[at + c.TYPE] = type === 'set' ? c.TYPE_SET : c.TYPES.indexOf(type);
    rows[at + c.EPOCH] = epoch;
    rows[at + c.COUNTER] = counter;
    rows[at + c.INDEX] = this.#indexOf(epoch, counter);
    rows[at + c.MARK] = mark;
    rows[at + c.PATH] = hasPath ? this.#writesAt + path.start : this.#put(path.bytes, path.start, pathBytes, own);
    rows[at + c.PATH_LENGTH] = pathLength;
    rows[at + c.DATA] = hasData
      ? this.#writesAt + data.start
      : this.#put(data.bytes, data.start, dataBytes, own + pathBytes);
    rows[at + c.DATA_LENGTH] = data.length;
    rows[at + c.PREVIOUS] =
      previousAt < 0
        ? this.#put(previous.bytes, previous.start, previousBytes, own + pathBytes + dataBytes)
        : previousAt;
    rows[at + c.PREVIOUS_LENGTH] = previous.length;
  }

  #put(bytes: Uint8Array, start: number, length: number, offset: number): number {
    if (length > 0) copyBytes(bytes, start, length, this.#ring.bytes, offset);
    return offset;
  }

  /**
   * Makes room for a change's own bytes, at `#own`, and sees to it that the writes are copied if it points at them. Drops the changes whose bytes are
   * overwritten. Answers with the change's mark.
   */
  #makeRoom(ownBytes: number, pointsAtWrites: boolean): number {
    const ring = this.#ring;
    const lifeBytes = ring.size - this.#reachBytes;
    let { mark } = ring;
    if (ownBytes > 0) {
      if (ownBytes > lifeBytes) this.#isBroken = true;
      else this.#own = ring.take(ownBytes);
    }
    // The first change that points at the writes has them copied; after many bytes of others' own, they are copied again.
    if (this.#writesAt >= 0 && ring.since(this.#writesMark) <= lifeBytes) mark = this.#writesMark;
    else if (pointsAtWrites) this.#copyWrites();
    else this.#writesAt = -1;
    while (this.#first < this.#end && ring.since(this.#rows[this.#firstAt + c.MARK]!) > lifeBytes) this.#dropOldest();
    if (ring.since(mark) > lifeBytes) this.#isBroken = true;
    return mark;
  }

  #copyWrites(): void {
    const ring = this.#ring;
    this.#writesMark = ring.mark;
    this.#writesAt = ring.take(this.#writes.length);
    ring.bytes.set(this.#writes, this.#writesAt);
  }

  /** Fills in the stat of the newest change from a node's row. */
  describe(row: Int32Array, at: number, owner: Zxid): void {
    const rows = this.#rows;
    const to = (this.#endAt === 0 ? rows.length : this.#endAt) - c.STRIDE;
    for (let i = 0; i < c.IMAGE_WORDS; i++) rows[to + c.IMAGE + i] = row[at + f.BIRTH + i]!;
    rows[to + c.CHILDREN] = row[at + f.CHILD_COUNT]!;
    rows[to + c.OWNER_EPOCH] = owner.epoch;
    rows[to + c.OWNER_COUNTER] = owner.counter;
  }

  /** Where `rollback` goes back to. */
  mark(): Place {
    const { offset, mark } = this.#ring;
    return { end: this.#end, ring: [offset, mark], writesAt: this.#writesAt };
  }

  /** Forgets what was added since a place. What was dropped to make room stays dropped. */
  rollback({ end, ring, writesAt }: Place): void {
    this.#end = Math.max(end, this.#first);
    this.#endAt = this.#at(this.#end);
    this.#ring.goBack(...ring);
    // A copy that was made since then is given back with the rest, and the one before it may have been overwritten.
    if (writesAt !== this.#writesAt) this.#writesAt = -1;
  }

  /** Everything up to this zxid was applied. After a change that found no room at all the history begins anew. */
  advance(zxid: Zxid): void {
    if (this.#isBroken) this.reset(zxid);
    this.#last = zxid;
    this.#writes = NO_BYTES;
  }

  /** Forgets everything: the history begins after this zxid. Positions go on, and one is left out: whoever was at the end is not there any more. */
  reset(zxid: Zxid): void {
    this.#end += 1;
    this.#first = this.#end;
    this.#endAt = this.#firstAt = this.#at(this.#end);
    this.#floorEpoch = zxid.epoch;
    this.#floorCounter = zxid.counter;
    this.#last = zxid;
    this.#isBroken = false;
  }

  /** The number of a change within its zxid. */
  #indexOf(epoch: number, counter: number): number {
    const isSame = this.#newestEpoch === epoch && this.#newestCounter === counter;
    this.#newestIndex = isSame ? this.#newestIndex + 1 : 0;
    this.#newestEpoch = epoch;
    this.#newestCounter = counter;
    return this.#newestIndex;
  }

  #dropOldest(): void {
    const at = this.#firstAt;
    this.#first++;
    this.#firstAt = this.#after(at);
    this.#floorEpoch = this.#rows[at + c.EPOCH]! >>> 0;
    this.#floorCounter = this.#rows[at + c.COUNTER]! >>> 0;
  }
}
