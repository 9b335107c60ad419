import { packSetResult, SET_RESULT_BYTES } from '@zkl/wire';
import { Arena } from '../store/arena.ts';
import { finish, WordHasher } from '../store/hash.ts';
import { copyBytes } from '../store/node-table.ts';
import { highWord, joinWords, lowWord } from '../store/node-fields.ts';
import { Rows } from '../store/rows.ts';

/** The fields of a row in the reply table. Links are stored as slot + 1, and 0 means none. */
const REF = 0;
const REQUEST_LOW = 1;
const REQUEST_HIGH = 2;
const NEXT = 3;
const PREVIOUS = 4;
const LENGTH = 5;
const DIGEST_A = 6;
const DIGEST_B = 7;
const STRIDE = 8;

/** The overhead that each stored reply counts against `replyBytesMax`, in addition to its bytes. */
const REPLY_CHARGE_BYTES = 64;

/**
 * Stores the encoded results that a retry may still need. Each client's replies form a linked list,
 * sorted by request id, whose ends are in the client's row.
 */
export class ReplyTable {
  /**
   * The sum of the hashes of all stored replies, which is their part of the state's hash (its
   * digest).
   */
  digestA = 0;
  digestB = 0;
  /**
   * The total size counted against `replyBytesMax`. It is deterministic, so all servers agree on
   * it.
   */
  chargedBytes = 0;
  readonly #rows = new Rows(STRIDE);
  readonly #arena = new Arena((slot, ref) => this.#rows.set(slot, REF, ref));
  readonly #hasher = new WordHasher();

  /**
   * Stores an encoded result as the reply to a request, and returns its slot. `idA` and `idB` are
   * the hash of the client id, which goes into the state's hash.
   */
  add(idA: number, idB: number, requestId: number, bytes: Uint8Array, start: number, length: number): number {
    const slot = this.#make(requestId, length);
    const ref = this.#rows.get(slot, REF);
    copyBytes(bytes, start, length, this.#arena.slab(ref).bytes, this.#arena.offset(ref));
    this.#seal(slot, idA, idB);
    return slot;
  }

  /** Like `add`, for the result of a set in the form that `packSetResult` takes. */
  addSet(idA: number, idB: number, requestId: number, words: Int32Array): number {
    const slot = this.#make(requestId, SET_RESULT_BYTES);
    const ref = this.#rows.get(slot, REF);
    packSetResult(words, this.#arena.slab(ref).words, this.#arena.offset(ref) >> 2);
    this.#seal(slot, idA, idB);
    return slot;
  }

  /**
   * Allocates a reply of `length` bytes. Its last word is zeroed, because whole words are hashed.
   */
  #make(requestId: number, length: number): number {
    const slot = this.#rows.allocate();
    const words = (length + 3) >> 2;
    const ref = this.#arena.allocate(slot, words << 2);
    const row = this.#rows.chunk(slot);
    const at = this.#rows.at(slot);
    row[at + REF] = ref;
    row[at + REQUEST_LOW] = lowWord(requestId);
    row[at + REQUEST_HIGH] = highWord(requestId);
    row[at + NEXT] = row[at + PREVIOUS] = 0;
    row[at + LENGTH] = length;
    if (words !== 0) this.#arena.slab(ref).words[(this.#arena.offset(ref) >> 2) + words - 1] = 0;
    return slot;
  }

  /** Counts a newly stored reply in the state digest and against the memory limit for replies. */
  #seal(slot: number, idA: number, idB: number): void {
    const hasher = this.#hasher;
    const row = this.#rows.chunk(slot);
    const at = this.#rows.at(slot);
    const ref = row[at + REF]!;
    const length = row[at + LENGTH]!;
    const requestLow = row[at + REQUEST_LOW]!;
    const idWithRequest = finish(idB ^ requestLow) ^ row[at + REQUEST_HIGH]!;
    const first = this.#arena.offset(ref) >> 2;
    hasher.hash(this.#arena.slab(ref).words, first, (length + 3) >> 2, length, idA ^ requestLow, idWithRequest);
    row[at + DIGEST_A] = hasher.a;
    row[at + DIGEST_B] = hasher.b;
    this.chargedBytes += length + REPLY_CHARGE_BYTES;
    this.digestA = (this.digestA + hasher.a) | 0;
    this.digestB = (this.digestB + hasher.b) | 0;
  }

  remove(slot: number): void {
    const row = this.#rows.chunk(slot);
    const at = this.#rows.at(slot);
    this.chargedBytes -= row[at + LENGTH]! + REPLY_CHARGE_BYTES;
    this.digestA = (this.digestA - row[at + DIGEST_A]!) | 0;
    this.digestB = (this.digestB - row[at + DIGEST_B]!) | 0;
    this.#arena.free(row[at + REF]!);
    this.#rows.free(slot);
  }

  requestId(slot: number): number {
    const row = this.#rows.chunk(slot);
    const at = this.#rows.at(slot);
    return joinWords(row[at + REQUEST_LOW]!, row[at + REQUEST_HIGH]!);
  }

  /** Returns the next reply of the same client as slot + 1, or 0 if there is none. */
  next(slot: number): number {
    return this.#rows.get(slot, NEXT);
  }

  previous(slot: number): number {
    return this.#rows.get(slot, PREVIOUS);
  }

  /**
   * Links two replies in a client's list. Each is given as slot + 1, or 0 for the end of the list.
   */
  join(before: number, after: number): void {
    if (before !== 0) this.#rows.set(before - 1, NEXT, after);
    if (after !== 0) this.#rows.set(after - 1, PREVIOUS, before);
  }

  bytes(slot: number): Uint8Array {
    return this.#arena.slab(this.#rows.get(slot, REF)).bytes;
  }

  offset(slot: number): number {
    return this.#arena.offset(this.#rows.get(slot, REF));
  }

  length(slot: number): number {
    return this.#rows.get(slot, LENGTH);
  }
}
