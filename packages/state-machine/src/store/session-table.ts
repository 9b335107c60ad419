import { SECRET_HASH_BYTES } from '@zkl/wire';
import { finish, WordHasher } from './hash.ts';
import { Rows } from './rows.ts';
import { NO_SLOT, SlotIndex } from './slot-hash-index.ts';

/** The fields of a row in the session table. */
const EPOCH = 1;
/** The counter of the session's id, or 0 if this row of the session table is free. */
const COUNTER = 2;
/**
 * The head of the session's list of ephemeral znodes (slot + 1 in the extra table), and their
 * number.
 */
const FIRST = 3;
const COUNT = 4;
/**
 * The session timeout in milliseconds. The state's hash covers the fields from here to ATTACHMENT.
 */
const TIMEOUT = 5;
const SECRET = 6;
const SECRET_WORDS = SECRET_HASH_BYTES >> 2;
/**
 * The number of `sessionAttach` commands applied. It is in the state's hash only if it is not 0.
 */
const ATTACHMENT = SECRET + SECRET_WORDS;
/**
 * The session's checkpointed idle time in milliseconds. It is in the state's hash only if it is not
 * 0.
 */
const IDLE = ATTACHMENT + 1;
/** The last snapshot that wrote this session, so that no snapshot writes it twice. */
export const SAVED = IDLE + 1;
const STRIDE = SAVED + 1;
/**
 * The number of words that a snapshot stores for a session's timeout and the hash of its secret.
 */
export const SESSION_WORDS = 1 + SECRET_WORDS;
const SESSION_TAG = 103;

/** The open sessions, indexed by their id, which is the zxid that created them. */
export class SessionTable {
  readonly rows = new Rows(STRIDE);
  /**
   * The sum of the hashes of all sessions, which is their part of the state's hash (its digest).
   */
  digestA = 0;
  digestB = 0;
  /** The number of ephemeral znodes of all sessions. */
  ephemeralCount = 0;
  readonly #index = new SlotIndex();
  readonly #hasher = new WordHasher();
  #beforeChange: ((slot: number) => void) | undefined;

  get count(): number {
    return this.rows.count;
  }

  /** Sets or removes the callback that runs before a session is added, changed or removed. */
  observe(beforeChange: ((slot: number) => void) | undefined): void {
    this.#beforeChange = beforeChange;
  }

  isLive(slot: number): boolean {
    return this.rows.get(slot, COUNTER) !== 0;
  }

  /**
   * Returns the session table's index of the open session with this id, or NO_SLOT if there is
   * none.
   */
  find(epoch: number, counter: number): number {
    for (let slot = this.#index.first(hashOf(epoch, counter)); slot !== NO_SLOT; slot = this.#index.next()) {
      if (this.epoch(slot) === epoch && this.counter(slot) === counter) return slot;
    }
    return NO_SLOT;
  }

  /**
   * Adds a new session. `word(0)` is its timeout, and the following words are the hash of its
   * secret.
   */
  add(epoch: number, counter: number, word: (index: number) => number, attachment = 0): void {
    const slot = this.rows.allocate();
    this.#beforeChange?.(slot);
    this.rows.set(slot, EPOCH, epoch);
    this.rows.set(slot, COUNTER, counter);
    this.rows.set(slot, FIRST, 0);
    this.rows.set(slot, COUNT, 0);
    this.rows.set(slot, ATTACHMENT, attachment);
    this.rows.set(slot, IDLE, 0);
    for (let i = 0; i < SESSION_WORDS; i++) this.rows.set(slot, TIMEOUT + i, word(i));
    this.#index.add(hashOf(epoch, counter), slot);
    this.#digest(slot, 1);
  }

  /** Removes a session. Its ephemeral znodes must have been removed first. */
  remove(slot: number): void {
    this.#beforeChange?.(slot);
    this.#digest(slot, -1);
    this.#index.remove(hashOf(this.epoch(slot), this.counter(slot)), slot);
    this.rows.set(slot, COUNTER, 0);
    this.rows.free(slot);
  }

  /** Numbers a new ZooKeeper connection of the session, which fences writes from older ones. */
  attach(slot: number): number {
    this.#beforeChange?.(slot);
    this.#digest(slot, -1);
    this.rows.set(slot, ATTACHMENT, this.attachment(slot) + 1);
    this.#digest(slot, 1);
    return this.attachment(slot);
  }

  /** Stores the session's idle time, but no more than its timeout. */
  checkpoint(slot: number, idleMs: number): void {
    this.#beforeChange?.(slot);
    this.#digest(slot, -1);
    this.rows.set(slot, IDLE, Math.min(idleMs, this.timeoutMs(slot)));
    this.#digest(slot, 1);
  }

  idleMs(slot: number): number {
    return this.rows.get(slot, IDLE);
  }

  attachment(slot: number): number {
    return this.rows.get(slot, ATTACHMENT) >>> 0;
  }

  epoch(slot: number): number {
    return this.rows.get(slot, EPOCH) >>> 0;
  }

  counter(slot: number): number {
    return this.rows.get(slot, COUNTER) >>> 0;
  }

  timeoutMs(slot: number): number {
    return this.rows.get(slot, TIMEOUT);
  }

  /** Returns one of the SESSION_WORDS words that a snapshot stores for a session. */
  word(slot: number, index: number): number {
    return this.rows.get(slot, TIMEOUT + index);
  }

  /** Returns a copy of the hash of the session's secret. */
  secretHash(slot: number): Uint8Array {
    const bytes = new Uint8Array(SECRET_HASH_BYTES);
    for (let i = 0; i < SECRET_HASH_BYTES; i++) {
      bytes[i] = this.rows.get(slot, SECRET + (i >> 2)) >>> ((i & 3) << 3);
    }
    return bytes;
  }

  /** Returns the number of ephemeral znodes that the session owns. */
  ephemerals(slot: number): number {
    return this.rows.get(slot, COUNT);
  }

  first(slot: number): number {
    return this.rows.get(slot, FIRST);
  }

  /** Sets the head of the session's list of ephemeral znodes, and adds `change` to their count. */
  setFirst(slot: number, first: number, change: 1 | -1): void {
    this.rows.set(slot, FIRST, first);
    this.rows.set(slot, COUNT, this.rows.get(slot, COUNT) + change);
    this.ephemeralCount += change;
  }

  #digest(slot: number, sign: 1 | -1): void {
    const row = this.rows.chunk(slot);
    const at = this.rows.at(slot);
    const words = SESSION_WORDS + (row[at + IDLE] !== 0 ? 2 : row[at + ATTACHMENT] !== 0 ? 1 : 0);
    this.#hasher.hash(row, at + TIMEOUT, words, SESSION_TAG, row[at + EPOCH]!, row[at + COUNTER]!);
    this.digestA = (this.digestA + sign * this.#hasher.a) | 0;
    this.digestB = (this.digestB + sign * this.#hasher.b) | 0;
  }
}

/**
 * Returns the little-endian word number `index` of the secret's hash that starts at `bytes[start]`.
 */
export function secretWord(bytes: Uint8Array, start: number, index: number): number {
  const at = start + 4 * index;
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}

function hashOf(epoch: number, counter: number): number {
  return finish((counter | 0) ^ Math.imul(epoch, 0x9e3779b1));
}
