import { MODE_CONTAINER, MODE_EPHEMERAL, MODE_TTL, PATH_BYTES_MAX, type ByteReader, type Quota } from '@zkl/wire';
import type { ColumnStore } from '../store/column-store.ts';
import * as f from '../store/node-fields.ts';
import { NO_SLOT } from '../store/slot-hash-index.ts';
import { SnapshotDamagedError } from './snapshot-format.ts';

/** The maximum number of znode slots, so that a forged header cannot exhaust the memory. */
const SLOTS_MAX = 1 << 28;
const FIXED_BYTES = 12 + 4 * f.IMAGE_WORDS;

interface Special {
  readonly mode: number;
  readonly a: number;
  readonly b: number;
  readonly quota: Quota | undefined;
}

/**
 * Loads a snapshot's znodes into an empty store, in any order and into their original slots. A
 * znode is indexed immediately, but its path hash and digest must wait until its ancestors are
 * loaded.
 */
export class NodeRestorer {
  readonly #store: ColumnStore;
  readonly #image = new Int32Array(f.IMAGE_WORDS);
  #end = 0;
  #valueBytesMax = 0;
  /** One byte per restored znode, which is 1 once the hash of its path has been computed. */
  #known = new Uint8Array(0);
  /**
   * The modes and quotas by slot. They are applied last, once all sessions and children are loaded.
   */
  readonly #specials = new Map<number, Special>();
  /** The znodes whose path hash is still pending, keyed by the slot of their parent. */
  readonly #waiting = new Map<number, number[]>();

  constructor(store: ColumnStore) {
    this.#store = store;
  }

  /**
   * Starts the restore with the limits from the header: on slots (`end`), and on the size of
   * values.
   */
  begin(end: number, valueBytesMax: number): void {
    if (end < 1 || end > SLOTS_MAX) throw new SnapshotDamagedError('the snapshot has an invalid znode count');
    this.#end = end;
    this.#valueBytesMax = valueBytesMax;
    this.#known = new Uint8Array(end);
  }

  /** Reads a znode record after its kind byte. Returns false if the record is incomplete. */
  read(reader: ByteReader, isSpecial: boolean): boolean {
    if (reader.end - reader.at < FIXED_BYTES) return false;
    const slot = reader.u32();
    const parent = reader.u32();
    const nameLength = reader.u32();
    for (let i = 0; i < f.IMAGE_WORDS; i++) this.#image[i] = reader.i32();
    const dataLength = this.#image[f.DATA_LENGTH - f.IMAGE]!;
    const special = isSpecial ? readSpecial(reader) : undefined;
    if (reader.failed) return false;
    this.#check(slot, parent, nameLength, dataLength);
    const nameStart = reader.skip(nameLength);
    const dataStart = reader.skip(Math.max(0, dataLength));
    if (reader.failed) return false;
    this.#add(slot, parent, reader.bytes, nameStart, nameLength, dataStart, dataLength);
    if (special !== undefined) this.#specials.set(slot, special);
    return true;
  }

  #check(slot: number, parent: number, nameLength: number, dataLength: number): void {
    const isRoot = slot === f.ROOT_SLOT;
    const isPlace = slot < this.#end && parent < this.#end && (isRoot ? parent === slot : parent !== slot);
    const isName = isRoot ? nameLength === 0 : nameLength > 0 && nameLength < PATH_BYTES_MAX;
    if (!isPlace || !isName)
      throw new SnapshotDamagedError('a znode in the snapshot has an invalid slot, parent or name');
    const isData = dataLength >= -1 && dataLength <= this.#valueBytesMax;
    if (!isData) throw new SnapshotDamagedError('a znode in the snapshot has an invalid data length');
  }

  #add(
    slot: number,
    parent: number,
    bytes: Uint8Array,
    nameStart: number,
    nameLength: number,
    dataStart: number,
    dataLength: number,
  ): void {
    const { table } = this.#store;
    const { rows } = table;
    rows.reserve(Math.max(slot, parent));
    if (table.isLive(slot)) throw new SnapshotDamagedError('a znode appears twice in the snapshot');
    rows.chunk(slot).set(this.#image, rows.at(slot) + f.IMAGE);
    table.makeRecord(slot, bytes, nameStart, nameStart + nameLength, dataLength);
    table.putValue(slot, bytes, dataStart, dataLength);
    if (slot === f.ROOT_SLOT) this.#completePath(slot);
    else {
      this.#store.linkRestored(slot, parent);
      if (this.#known[parent] === 1) this.#completePath(slot);
      else this.#wait(slot, parent);
    }
  }

  #wait(slot: number, parent: number): void {
    const others = this.#waiting.get(parent);
    if (others === undefined) this.#waiting.set(parent, [slot]);
    else others.push(slot);
  }

  /**
   * Computes the path hash of a znode and adds it to the state's hash, and likewise for all
   * descendants that were waiting for it.
   */
  #completePath(first: number): void {
    const { table } = this.#store;
    const slots = [first];
    for (let slot = slots.pop(); slot !== undefined; slot = slots.pop()) {
      if (slot === f.ROOT_SLOT) {
        table.rows.set(slot, f.PATH_A, 0);
        table.rows.set(slot, f.PATH_B, 0);
      } else table.hashPath(slot, table.rows.get(slot, f.PARENT));
      table.digestNode(slot, 1);
      this.#known[slot] = 1;
      const children = this.#waiting.get(slot);
      if (children === undefined) continue;
      this.#waiting.delete(slot);
      for (const child of children) slots.push(child);
    }
  }

  /** Completes the restore after the last record. Throws if a znode lacks an ancestor. */
  finish(): void {
    if (this.#known[f.ROOT_SLOT] !== 1 || this.#waiting.size > 0)
      throw new SnapshotDamagedError('the snapshot contains znodes without a parent');
    this.#store.table.rows.adopt(this.#end, (slot) => this.#store.table.isLive(slot));
    for (const [slot, special] of this.#specials) this.#makeSpecial(slot, special);
    this.#store.quotas.recount((slot) => this.#store.table.isLive(slot), this.#end);
  }

  #makeSpecial(slot: number, { mode, a, b, quota }: Special): void {
    const { extras, quotas } = this.#store;
    if (mode !== 0) {
      const isKnown = mode === MODE_EPHEMERAL || mode === MODE_CONTAINER || mode === MODE_TTL;
      if (!isKnown || slot === f.ROOT_SLOT)
        throw new SnapshotDamagedError('a znode in the snapshot has an invalid kind');
      const isOwned = mode !== MODE_EPHEMERAL || extras.sessions.find(a >>> 0, b >>> 0) !== NO_SLOT;
      if (!isOwned) throw new SnapshotDamagedError('the snapshot contains an ephemeral znode without its session');
      extras.setMode(slot, mode, a, b);
    }
    if (quota !== undefined) quotas.set(slot, quota);
  }
}

function readSpecial(reader: ByteReader): Special {
  const mode = reader.u32();
  const a = reader.i32();
  const b = reader.i32();
  const bits = reader.i32();
  if (bits < 0) return { mode, a, b, quota: undefined };
  const bound = (bit: number): number | undefined => ((bits & (1 << bit)) === 0 ? undefined : reader.u53());
  const quota = { countSoft: bound(0), countHard: bound(1), bytesSoft: bound(2), bytesHard: bound(3) };
  return { mode, a, b, quota };
}
