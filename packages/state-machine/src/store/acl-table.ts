import { decodeAcl, encodeAcl, isOpenAcl, nameHash, type Acl } from '@zkl/wire';
import { assert } from '../assert.ts';
import { finish, WordHasher } from './hash.ts';
import * as f from './node-fields.ts';
import type { NodeTable } from './node-table.ts';
import { Rows } from './rows.ts';
import { NO_SLOT, SlotIndex } from './slot-hash-index.ts';
import { nextVersion } from './write-stamps.ts';

/** Distinguishes the hash of an ACL from the hashes of other parts of the state. */
const ACL_TAG = 106;
/** The approximate memory of a stored ACL and of each decoded entry, apart from their text. */
const ACL_CHARGE_BYTES = 384;
const ENTRY_CHARGE_BYTES = 96;

/** The approximate memory that an ACL adds to the state if no znode has an equal one yet. */
export function aclBytes(acl: Acl): number {
  return isOpenAcl(acl) ? 0 : chargeOf(acl, encodeAcl(acl));
}

function chargeOf(entries: Acl, bytes: Uint8Array): number {
  return ACL_CHARGE_BYTES + ENTRY_CHARGE_BYTES * entries.length + 2 * bytes.length;
}

/** An ACL other than the open one. All znodes with equal ACLs share one instance. */
export class StoredAcl {
  readonly entries: Acl;
  /** The encoded ACL. */
  readonly bytes: Uint8Array;
  /** The approximate memory that this ACL takes, in bytes. */
  readonly chargedBytes: number;
  /** A hash of the encoded ACL for the state digest. It is the same on all servers. */
  readonly digest: Int32Array;
  /** The number of znodes that have this ACL. It is in the table while this is above 0. */
  znodes = 0;
  /** The ACL's number in the table, starting at 1. Numbers differ between servers. */
  number = 0;
  /** The number of references from the change history, which may outlive those of znodes. */
  changes = 0;

  /** Copies `bytes`, which must be the encoding of `entries`. */
  constructor(entries: Acl, bytes: Uint8Array) {
    const words = new Int32Array((bytes.length + 3) >> 2);
    this.entries = entries;
    this.bytes = new Uint8Array(words.buffer, 0, bytes.length);
    this.bytes.set(bytes);
    this.chargedBytes = chargeOf(entries, bytes);
    const hasher = new WordHasher();
    hasher.hash(words, 0, words.length, bytes.length, 0, 0);
    this.digest = Int32Array.of(hasher.a, hasher.b);
  }
}

/**
 * The ACLs of the znodes. Each distinct ACL is stored once, and a znode refers to it by number. The
 * numbers are a column beside the znodes' rows that is allocated on first use, so a tree without
 * ACLs needs no memory for them. `undefined` stands for the open ACL, which is not in the digest.
 */
export class AclTable {
  /** The number of distinct ACLs, and their approximate memory. */
  count = 0;
  chargedBytes = 0;
  /**
   * The sum of the hashes of all pairs of path and ACL, which is their part of the state's hash
   * (its digest).
   */
  digestA = 0;
  digestB = 0;
  readonly #nodes: NodeTable;
  readonly #seed: number;
  /**
   * The id of each znode's ACL, for indexes in the znode table below `#columnEnd`. 0 allows
   * everyone everything.
   */
  readonly #column = new Rows(1);
  #columnEnd = 0;
  readonly #byNumber: (StoredAcl | undefined)[] = [undefined];
  readonly #freeNumbers: number[] = [];
  readonly #index = new SlotIndex();
  readonly #hasher = new WordHasher();

  constructor(nodes: NodeTable, seed: number) {
    this.#nodes = nodes;
    this.#seed = seed;
  }

  get(node: number): StoredAcl | undefined {
    return node < this.#columnEnd ? this.#byNumber[this.#column.get(node, 0)] : undefined;
  }

  /** Returns the stored form of an ACL, to be passed to `set`. The ACL table is not changed. */
  intern(acl: Acl): StoredAcl | undefined {
    const bytes = encodeAcl(acl);
    return this.internEncoded(bytes, 0, bytes.length);
  }

  /** Like `intern`, for an encoded ACL. Allocates nothing if a znode already has an equal one. */
  internEncoded(bytes: Uint8Array, start: number, end: number): StoredAcl | undefined {
    const known = this.#find(bytes, start, end);
    if (known !== undefined) return known;
    const entries = decodeAcl(bytes, start, end);
    assert(entries !== undefined, 'an ACL is empty or exceeds a limit');
    return isOpenAcl(entries) ? undefined : new StoredAcl(entries, bytes.subarray(start, end));
  }

  /** Sets the ACL of a znode whose path hash is known. Its `aversion` does not change. */
  set(node: number, acl: StoredAcl | undefined): void {
    const previous = this.get(node);
    if (previous === acl) return;
    const stored = acl && this.#retain(acl);
    if (node >= this.#columnEnd) {
      this.#column.reserve(node);
      this.#columnEnd = node + 1;
    }
    this.#column.set(node, 0, stored?.number ?? 0);
    if (stored !== undefined) this.#digest(node, stored, 1);
    if (previous === undefined) return;
    this.#digest(node, previous, -1);
    this.#release(previous);
  }

  /** Replaces a znode's ACL, and increments its ACL version (`aversion`). */
  replace(node: number, acl: StoredAcl | undefined): void {
    this.#nodes.unrecordedChanges += 1;
    const nodes = this.#nodes;
    nodes.digestBirth(node, -1);
    nodes.rows.set(node, f.AVERSION, nextVersion(nodes.rows.get(node, f.AVERSION)));
    nodes.digestBirth(node, 1);
    this.set(node, acl);
  }

  /** Iterates over the slots of the znodes whose ACL is not the open one. */
  *nodes(): IterableIterator<number> {
    for (let node = 0; node < this.#columnEnd && this.count > 0; node++) if (this.get(node) !== undefined) yield node;
  }

  #retain(acl: StoredAcl): StoredAcl {
    const stored = acl.znodes > 0 ? acl : (this.#find(acl.bytes, 0, acl.bytes.length) ?? acl);
    if (stored.znodes++ > 0) return stored;
    stored.number = this.#freeNumbers.pop() ?? this.#byNumber.length;
    this.#byNumber[stored.number] = stored;
    this.#index.add(this.#hashOf(stored.bytes, 0, stored.bytes.length), stored.number);
    this.count++;
    this.chargedBytes += stored.chargedBytes;
    return stored;
  }

  #release(acl: StoredAcl): void {
    if (--acl.znodes > 0) return;
    this.#index.remove(this.#hashOf(acl.bytes, 0, acl.bytes.length), acl.number);
    this.#byNumber[acl.number] = undefined;
    this.#freeNumbers.push(acl.number);
    this.count--;
    this.chargedBytes -= acl.chargedBytes;
  }

  #find(bytes: Uint8Array, start: number, end: number): StoredAcl | undefined {
    const index = this.#index;
    for (let number = index.first(this.#hashOf(bytes, start, end)); number !== NO_SLOT; number = index.next()) {
      const acl = this.#byNumber[number]!;
      if (acl.bytes.length !== end - start) continue;
      let at = start;
      while (at < end && bytes[at] === acl.bytes[at - start]) at++;
      if (at === end) return acl;
    }
    return undefined;
  }

  /** Hashes an encoded ACL with a seed, so that clients cannot choose ACLs that collide. */
  #hashOf(bytes: Uint8Array, start: number, end: number): number {
    return finish(nameHash(bytes, start, end, this.#seed));
  }

  #digest(node: number, { digest }: StoredAcl, sign: 1 | -1): void {
    const { rows } = this.#nodes;
    this.#hasher.hash(digest, 0, digest.length, ACL_TAG, rows.get(node, f.PATH_A), rows.get(node, f.PATH_B));
    this.digestA = (this.digestA + sign * this.#hasher.a) | 0;
    this.digestB = (this.digestB + sign * this.#hasher.b) | 0;
  }
}
