import { WordHasher } from './hash.ts';
import { Rows } from './rows.ts';

/**
 * The fields of a row in the side table of ephemeral, container and TTL znodes. Links are stored as
 * another such row's slot + 1, and 0 means none.
 */
export const NODE = 0;
/** ZooKeeper's create mode without the sequential flag: 1 ephemeral, 4 container, 5 TTL. */
export const MODE = 1;
/**
 * The owning session's epoch and counter, the two words of the TTL, or a container's origin
 * and 0. Part of the state's hash, like MODE.
 */
export const PARAM_A = 2;
export const PARAM_B = 3;
/** The session that owns an ephemeral znode, as its row index + 1 in the session table. */
export const SESSION = 4;
/** The links in a session's list of ephemeral znodes, or in the list of empty containers. */
export const NEXT = 5;
export const PREVIOUS = 6;
/**
 * For a container, 1 while it is listed as empty. For a TTL znode, its index in the TTL heap + 1.
 */
export const PLACE = 7;
const STRIDE = 8;
const DIGEST_WORDS = 3;
const EXTRA_TAG = 102;

/**
 * A side table for the fields of ephemeral, container and TTL znodes. Other znodes have no row
 * here.
 */
export class LifetimeTable {
  readonly rows = new Rows(STRIDE);
  /** The part of the state digest that covers ephemeral, container and TTL attributes. */
  digestA = 0;
  digestB = 0;
  readonly #hasher = new WordHasher();

  add(node: number, mode: number, a: number, b: number): number {
    const slot = this.rows.allocate();
    const row = this.rows.chunk(slot);
    const at = this.rows.at(slot);
    row.fill(0, at, at + STRIDE);
    row[at + NODE] = node;
    row[at + MODE] = mode;
    row[at + PARAM_A] = a;
    row[at + PARAM_B] = b;
    return slot;
  }

  get(slot: number, field: number): number {
    return this.rows.get(slot, field);
  }

  set(slot: number, field: number, value: number): void {
    this.rows.set(slot, field, value);
  }

  /**
   * Adds a znode's extra fields to the state's hash (`sign` 1) or subtracts them (-1), seeded with
   * its path hash.
   */
  digest(slot: number, pathA: number, pathB: number, sign: 1 | -1): void {
    const at = this.rows.at(slot) + MODE;
    this.#hasher.hash(this.rows.chunk(slot), at, DIGEST_WORDS, EXTRA_TAG, pathA, pathB);
    this.digestA = (this.digestA + sign * this.#hasher.a) | 0;
    this.digestB = (this.digestB + sign * this.#hasher.b) | 0;
  }

  /**
   * Inserts a row of this side table at the front of a linked list, and returns the list's new
   * head.
   */
  link(slot: number, first: number): number {
    this.rows.set(slot, NEXT, first);
    this.rows.set(slot, PREVIOUS, 0);
    if (first !== 0) this.rows.set(first - 1, PREVIOUS, slot + 1);
    return slot + 1;
  }

  /** Appends a row of this side table to a non-empty linked list. */
  append(slot: number, last: number): void {
    this.rows.set(slot, NEXT, 0);
    this.rows.set(slot, PREVIOUS, last);
    this.rows.set(last - 1, NEXT, slot + 1);
  }

  /** Removes a row of this side table from its linked list, and returns the list's new head. */
  unlink(slot: number, first: number): number {
    const next = this.rows.get(slot, NEXT);
    const previous = this.rows.get(slot, PREVIOUS);
    if (next !== 0) this.rows.set(next - 1, PREVIOUS, previous);
    if (previous !== 0) this.rows.set(previous - 1, NEXT, next);
    return previous === 0 ? next : first;
  }
}
