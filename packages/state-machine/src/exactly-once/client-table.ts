import { nameHash } from '@zkl/wire';
import { Arena } from '../store/arena.ts';
import { finish, WordHasher, type DigestLanes } from '../store/hash.ts';
import { copyBytes } from '../store/node-table.ts';
import { Rows } from '../store/rows.ts';
import { NO_SLOT, SlotIndex } from '../store/slot-hash-index.ts';

/** The fields of a row in the client table. Links are stored as slot + 1, and 0 means none. */
const REF = 0;
const HASH = 1;
/** The length of the client id in bytes, or 0 if this row of the client table is free. */
export const ID_LENGTH = 2;
export const ID_A = 3;
export const ID_B = 4;
/** The links of the list of clients in order of their last write, oldest first. */
const OLDER = 5;
const NEWER = 6;
/** The number of the client's stored replies, and the ends of their list, sorted by request id. */
export const KEPT = 7;
export const FIRST = 8;
export const LAST = 9;
/**
 * The highest request id that the client has acknowledged. The state's hash covers the six words
 * from here.
 */
export const ANSWERED_LOW = 10;
export const ANSWERED_HIGH = 11;
/** The time and the zxid of the client's last write. */
export const SEEN_LOW = 12;
export const SEEN_HIGH = 13;
export const SEEN_EPOCH = 14;
export const SEEN_COUNTER = 15;
/** The last snapshot that wrote this client, so that no snapshot writes it twice. */
export const SAVED = 16;
/** The client's hash in the state digest, kept so that it can be subtracted on a change. */
const DIGEST_A = 17;
const DIGEST_B = 18;
const STRIDE = 19;
const DIGEST_WORDS = 6;

/** The caller that owns a client id, with the hash of its name for the state digest. */
interface Owner extends DigestLanes {
  readonly name: Uint8Array;
}

/** The clients in the exactly-once table, indexed by client id and ordered by their last write. */
export class ClientTable {
  readonly rows = new Rows(STRIDE);
  readonly #arena = new Arena((slot, ref) => this.rows.set(slot, REF, ref));
  readonly #index = new SlotIndex();
  readonly #hasher = new WordHasher();
  /**
   * The caller that owns each client id, by its row in the client table. A client without an owner
   * adds no owner to the state's hash, so that a replayed log gives the stored digests.
   */
  readonly #owners = new Map<number, Owner>();
  readonly #seed: number;
  /** The least and the most recently active client, each as its index in the client table + 1. */
  #oldest = 0;
  #newest = 0;
  /**
   * Caches the result of the last lookup, because consecutive writes usually come from one client.
   */
  #found = NO_SLOT;
  /** The one client whose latest change is not yet in the state digest, or NO_SLOT if none. */
  #changed = NO_SLOT;
  #digestA = 0;
  #digestB = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  get count(): number {
    return this.rows.count;
  }

  /** The slot of the least recently active client, or NO_SLOT. */
  get oldest(): number {
    return this.#oldest - 1;
  }

  /** The sum of the hashes of all clients, which is their part of the state's hash (its digest). */
  get digestA(): number {
    this.#digestChanged();
    return this.#digestA;
  }

  get digestB(): number {
    this.#digestChanged();
    return this.#digestB;
  }

  isLive(slot: number): boolean {
    return this.rows.get(slot, ID_LENGTH) !== 0;
  }

  find(bytes: Uint8Array, start: number, end: number): number {
    // The cached slot may have been freed or reused, but then its id does not match.
    if (this.#found !== NO_SLOT && this.#hasId(this.#found, bytes, start, end)) return this.#found;
    const hash = finish(nameHash(bytes, start, end, this.#seed));
    for (let slot = this.#index.first(hash); slot !== NO_SLOT; slot = this.#index.next()) {
      if (!this.#hasId(slot, bytes, start, end)) continue;
      this.#found = slot;
      return slot;
    }
    return NO_SLOT;
  }

  #hasId(slot: number, bytes: Uint8Array, start: number, end: number): boolean {
    const row = this.rows.chunk(slot);
    const at = this.rows.at(slot);
    if (row[at + ID_LENGTH] !== end - start) return false;
    const own = this.#arena.slab(row[at + REF]!).bytes;
    const offset = this.#arena.offset(row[at + REF]!);
    for (let i = 0; i < end - start; i++) {
      if (own[offset + i] !== bytes[start + i]) return false;
    }
    return true;
  }

  idBytes(slot: number): Uint8Array {
    return this.#arena.slab(this.rows.get(slot, REF)).bytes;
  }

  idOffset(slot: number): number {
    return this.#arena.offset(this.rows.get(slot, REF));
  }

  /**
   * Allocates a row of the client table for a new client, which is not yet in the activity list or
   * the state's hash.
   */
  allocate(): number {
    return this.rows.allocate();
  }

  /**
   * Stores a new client's id in its row of the client table, and indexes it so that `find` returns
   * it.
   */
  name(slot: number, bytes: Uint8Array, start: number, end: number): void {
    const length = end - start;
    const words = (length + 3) >> 2;
    const ref = this.#arena.allocate(slot, words << 2);
    this.rows.set(slot, REF, ref);
    const slab = this.#arena.slab(ref);
    const offset = this.#arena.offset(ref);
    slab.words[(offset >> 2) + words - 1] = 0;
    copyBytes(bytes, start, length, slab.bytes, offset);
    this.#hasher.hash(slab.words, offset >> 2, words, length, 0, 0);
    const row = this.rows.chunk(slot);
    const at = this.rows.at(slot);
    row.fill(0, at + HASH, at + SAVED);
    row[at + DIGEST_A] = row[at + DIGEST_B] = 0;
    row[at + ID_LENGTH] = length;
    row[at + ID_A] = this.#hasher.a;
    row[at + ID_B] = this.#hasher.b;
    row[at + HASH] = finish(nameHash(bytes, start, end, this.#seed));
    this.#index.add(row[at + HASH]!, slot);
  }

  /** Returns the name of the caller that owns the client id, if any. */
  ownerOf(slot: number): Uint8Array | undefined {
    return this.#owners.get(slot)?.name;
  }

  /** Records that the client id belongs to the caller whose name is in these bytes. */
  setOwner(slot: number, bytes: Uint8Array, start: number, length: number): void {
    const name = Uint8Array.from(bytes.subarray(start, start + length));
    this.#hasher.hash(Int32Array.from(name), 0, length, length, 0, 0);
    this.#owners.set(slot, { name, a: this.#hasher.a, b: this.#hasher.b });
    this.noteChange(slot);
  }

  /** Removes a client. Its stored replies must have been removed first. */
  free(slot: number): void {
    this.#index.remove(this.rows.get(slot, HASH), slot);
    this.#replaceDigest(this.rows.chunk(slot), this.rows.at(slot), 0, 0);
    if (this.#changed === slot) this.#changed = NO_SLOT;
    this.#unlink(slot);
    this.rows.set(slot, ID_LENGTH, 0);
    this.#arena.free(this.rows.get(slot, REF));
    this.#owners.delete(slot);
    this.rows.free(slot);
  }

  /** Marks a client as the most recently active. */
  touch(slot: number): void {
    if (this.#newest === slot + 1) return;
    this.#unlink(slot);
    this.rows.set(slot, OLDER, this.#newest);
    this.rows.set(slot, NEWER, 0);
    if (this.#newest === 0) this.#oldest = slot + 1;
    else this.rows.set(this.#newest - 1, NEWER, slot + 1);
    this.#newest = slot + 1;
  }

  /** Removes a client from the activity list. Does nothing if it is not in the list yet. */
  #unlink(slot: number): void {
    const older = this.rows.get(slot, OLDER);
    const newer = this.rows.get(slot, NEWER);
    if (older !== 0) this.rows.set(older - 1, NEWER, newer);
    else if (this.#oldest === slot + 1) this.#oldest = newer;
    if (newer !== 0) this.rows.set(newer - 1, OLDER, older);
    else if (this.#newest === slot + 1) this.#newest = older;
  }

  /**
   * Records that a client's entry has changed. The state's hash is updated lazily, when another
   * client changes or the hash is read.
   */
  noteChange(slot: number): void {
    if (this.#changed === slot) return;
    this.#digestChanged();
    this.#changed = slot;
  }

  #digestChanged(): void {
    const slot = this.#changed;
    if (slot === NO_SLOT) return;
    this.#changed = NO_SLOT;
    const row = this.rows.chunk(slot);
    const at = this.rows.at(slot);
    const owner = this.#owners.size === 0 ? undefined : this.#owners.get(slot);
    const a = row[at + ID_A]! ^ (owner?.a ?? 0);
    const b = row[at + ID_B]! ^ (owner?.b ?? 0);
    this.#hasher.hash(row, at + ANSWERED_LOW, DIGEST_WORDS, ANSWERED_LOW, a, b);
    this.#replaceDigest(row, at, this.#hasher.a, this.#hasher.b);
  }

  #replaceDigest(row: Int32Array, at: number, a: number, b: number): void {
    this.#digestA = (this.#digestA + a - row[at + DIGEST_A]!) | 0;
    this.#digestB = (this.#digestB + b - row[at + DIGEST_B]!) | 0;
    row[at + DIGEST_A] = a;
    row[at + DIGEST_B] = b;
  }

  /** Rebuilds the activity list after a restore, from the zxid of each client's last write. */
  restoreOrder(): void {
    const slots: number[] = [];
    for (let slot = 0; slot < this.rows.end; slot++) if (this.isLive(slot)) slots.push(slot);
    slots.sort(
      (x, y) =>
        this.#lastWrite(x, SEEN_EPOCH) - this.#lastWrite(y, SEEN_EPOCH) ||
        this.#lastWrite(x, SEEN_COUNTER) - this.#lastWrite(y, SEEN_COUNTER),
    );
    for (const slot of slots) this.touch(slot);
  }

  #lastWrite(slot: number, field: number): number {
    return this.rows.get(slot, field) >>> 0;
  }
}
