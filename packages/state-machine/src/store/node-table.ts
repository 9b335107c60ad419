import { Arena } from './arena.ts';
import { ArenaQueue, FIRST_QUEUE_OWNER } from './snapshot-value-queue.ts';
import { WordHasher } from './hash.ts';
import {
  BIRTH,
  BIRTH_WORDS,
  DATA,
  DATA_LENGTH,
  DATA_WORDS,
  FAMILY,
  FAMILY_WORDS,
  NAME_MARK,
  NODE_STRIDE,
  PARENT,
  PATH_A,
  PATH_B,
  REF,
  VALUE_A,
  VALUE_B,
} from './node-fields.ts';
import { Rows } from './rows.ts';

/** Up to this length, a byte loop is faster than creating a subarray for `set`. */
const LOOP_COPY_BYTES_MAX = 32;

/** Copies `length` bytes from `start` of `source` to `offset` of `target`. */
export function copyBytes(source: Uint8Array, start: number, length: number, target: Uint8Array, offset: number): void {
  if (length <= LOOP_COPY_BYTES_MAX) for (let i = 0; i < length; i++) target[offset + i] = source[start + i]!;
  else if (length === source.length) target.set(source, offset);
  else target.set(source.subarray(start, start + length), offset);
}

function padded(length: number): number {
  return (length + 3) & ~3;
}

/** The `PATH_A` that `NodeTable.hashPath` gives the znode at a path, which need not exist. */
export function pathHashOf(path: Uint8Array): number {
  const hasher = new WordHasher();
  for (let start = 1, end; start < path.length; start = end + 1) {
    end = path.indexOf(0x2f, start);
    if (end < 0) end = path.length;
    const words = new Int32Array(padded(end - start) >> 2);
    new Uint8Array(words.buffer).set(path.subarray(start, end));
    hasher.hash(words, 0, words.length, end - start, hasher.a, hasher.b);
  }
  return hasher.a;
}

/**
 * The rows of all znodes, with their names and values in an arena, and the sum of their digests.
 * `ColumnStore` maintains the tree structure on top of it.
 */
export class NodeTable {
  /** Counts the changes that the change history does not record: ACLs, quotas and sequences. */
  unrecordedChanges = 0;
  readonly rows = new Rows(NODE_STRIDE);
  arena: Arena;
  /** What the snapshot in progress has saved ahead of its reader. */
  backlog: ArenaQueue;
  /**
   * The two 32-bit halves of the sum of all znodes' hashes. A sum does not depend on the order of
   * changes.
   */
  digestA = 0;
  digestB = 0;
  readonly #hasher = new WordHasher();

  constructor(slabBytes?: number) {
    this.arena = new Arena((owner, ref) => {
      if (owner < FIRST_QUEUE_OWNER) this.rows.set(owner, REF, ref);
      else this.backlog.onMove(owner, ref);
    }, slabBytes);
    this.backlog = new ArenaQueue(this.arena);
  }

  /** The memory of all names and values. */
  get recordsBytes(): number {
    return this.arena.liveBytes - this.backlog.arenaBytes;
  }

  /** Frees the rows, names and values. The digest keeps its value. */
  discard(): void {
    this.rows.discard();
    this.arena = new Arena(() => undefined);
    this.backlog = new ArenaQueue(this.arena);
  }

  isLive(slot: number): boolean {
    return this.rows.get(slot, NAME_MARK) !== 0;
  }

  nameLength(slot: number): number {
    return this.rows.get(slot, NAME_MARK) - 1;
  }

  /** Returns the buffer that holds a znode's name and value, at `nameOffset` and `valueOffset`. */
  recordBytes(slot: number): Uint8Array {
    return this.arena.slab(this.rows.get(slot, REF)).bytes;
  }

  nameOffset(slot: number): number {
    return this.arena.offset(this.rows.get(slot, REF));
  }

  valueOffset(slot: number): number {
    return this.nameOffset(slot) + padded(this.nameLength(slot));
  }

  /** Whether the znode in `slot` has this parent, and the name in `bytes` from `start` to `end`. */
  isChild(slot: number, parent: number, bytes: Uint8Array, start: number, end: number): boolean {
    const row = this.rows.chunk(slot);
    const at = this.rows.at(slot);
    const length = end - start;
    if (row[at + PARENT] !== parent || row[at + NAME_MARK] !== length + 1) return false;
    const ref = row[at + REF]!;
    const own = this.arena.slab(ref).bytes;
    const offset = this.arena.offset(ref);
    for (let i = 0; i < length; i++) {
      if (own[offset + i] !== bytes[start + i]) return false;
    }
    return true;
  }

  /**
   * Compares a znode's name with the given bytes, and returns a negative number, 0 or a positive
   * one.
   */
  compareName(slot: number, bytes: Uint8Array, start: number, end: number): number {
    const ref = this.rows.get(slot, REF);
    const own = this.arena.slab(ref).bytes;
    const offset = this.arena.offset(ref);
    const ownLength = this.nameLength(slot);
    const length = Math.min(ownLength, end - start);
    for (let i = 0; i < length; i++) {
      const difference = own[offset + i]! - bytes[start + i]!;
      if (difference !== 0) return difference;
    }
    return ownLength - (end - start);
  }

  /** Allocates a new znode's record, copies its name into it, and leaves space for its value. */
  makeRecord(slot: number, bytes: Uint8Array, start: number, end: number, valueLength: number): void {
    const nameBytes = padded(end - start);
    const ref = this.arena.allocate(slot, nameBytes + padded(Math.max(0, valueLength)));
    this.rows.set(slot, REF, ref);
    this.rows.set(slot, NAME_MARK, end - start + 1);
    const slab = this.arena.slab(ref);
    const offset = this.arena.offset(ref);
    if (nameBytes !== 0) slab.words[(offset + nameBytes - 4) >> 2] = 0;
    copyBytes(bytes, start, end - start, slab.bytes, offset);
  }

  /**
   * Copies a value into a znode's record, which must be large enough, and hashes it. Length -1 is
   * null.
   */
  putValue(slot: number, bytes: Uint8Array, start: number, length: number): void {
    const row = this.rows.chunk(slot);
    const at = this.rows.at(slot);
    row[at + DATA_LENGTH] = length;
    if (length < 0) {
      row[at + VALUE_A] = 0;
      row[at + VALUE_B] = 0;
      return;
    }
    const slab = this.arena.slab(row[at + REF]!);
    const offset = this.arena.offset(row[at + REF]!) + padded(row[at + NAME_MARK]! - 1);
    const valueBytes = padded(length);
    if (valueBytes !== 0) slab.words[(offset + valueBytes - 4) >> 2] = 0;
    copyBytes(bytes, start, length, slab.bytes, offset);
    this.#hasher.hash(slab.words, offset >> 2, valueBytes >> 2, length, 0, 0);
    row[at + VALUE_A] = this.#hasher.a;
    row[at + VALUE_B] = this.#hasher.b;
  }

  /**
   * Resizes a znode's record for a value of `length` bytes, in place if that wastes little space.
   * The old value is lost.
   */
  resizeRecord(slot: number, length: number): void {
    const old = this.rows.get(slot, REF);
    const nameBytes = padded(this.nameLength(slot));
    const needed = nameBytes + padded(Math.max(0, length));
    const capacity = this.arena.capacity(old);
    if (needed <= capacity && capacity <= needed + (needed >> 2) + 64) return;
    const ref = this.arena.allocate(slot, needed);
    // Read the address again, because allocating may have compacted and moved the old record.
    const from = this.rows.get(slot, REF);
    copyBytes(
      this.arena.slab(from).bytes,
      this.arena.offset(from),
      nameBytes,
      this.arena.slab(ref).bytes,
      this.arena.offset(ref),
    );
    // Store the new address before freeing the old record, because freeing may move the new one.
    this.rows.set(slot, REF, ref);
    this.arena.free(from);
  }

  /** Computes a znode's path hash from its name and its parent's path hash. */
  hashPath(slot: number, parent: number): void {
    const ref = this.rows.get(slot, REF);
    const length = this.nameLength(slot);
    const words = this.arena.slab(ref).words;
    const offset = this.arena.offset(ref) >> 2;
    this.#hasher.hash(
      words,
      offset,
      padded(length) >> 2,
      length,
      this.rows.get(parent, PATH_A),
      this.rows.get(parent, PATH_B),
    );
    this.rows.set(slot, PATH_A, this.#hasher.a);
    this.rows.set(slot, PATH_B, this.#hasher.b);
  }

  /**
   * Adds a group of a znode's fields to the state's hash (`sign` 1), or subtracts it (-1). Subtract
   * a group before changing it, and add it afterwards.
   */
  digestBirth(slot: number, sign: 1 | -1): void {
    this.#digestPart(slot, BIRTH, BIRTH_WORDS, sign);
  }

  digestData(slot: number, sign: 1 | -1): void {
    this.#digestPart(slot, DATA, DATA_WORDS, sign);
  }

  digestFamily(slot: number, sign: 1 | -1): void {
    this.#digestPart(slot, FAMILY, FAMILY_WORDS, sign);
  }

  digestNode(slot: number, sign: 1 | -1): void {
    this.digestBirth(slot, sign);
    this.digestData(slot, sign);
    this.digestFamily(slot, sign);
  }

  #digestPart(slot: number, field: number, count: number, sign: 1 | -1): void {
    const row = this.rows.chunk(slot);
    const at = this.rows.at(slot);
    this.#hasher.hash(row, at + field, count, field, row[at + PATH_A]!, row[at + PATH_B]!);
    this.digestA = (this.digestA + sign * this.#hasher.a) | 0;
    this.digestB = (this.digestB + sign * this.#hasher.b) | 0;
  }
}
