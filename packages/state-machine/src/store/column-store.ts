import {
  MODE_CONTAINER,
  MODE_EPHEMERAL,
  type Quota,
  ZXID_ZERO,
  type Name,
  nameHash,
  readUtf8,
  type Stat,
} from '@zkl/wire';
import { assert } from '../assert.ts';
import { AclTable, type StoredAcl } from './acl-table.ts';
import { ChildOrder } from './child-order.ts';
import { CopyPool } from './small-copy-buffer.ts';
import { finish } from './hash.ts';
import * as f from './node-fields.ts';
import { ZnodeLifetimes } from './znode-lifetimes.ts';
import { NodeTable } from './node-table.ts';
import { QuotaTable } from './quota-table.ts';
import type { Journal, RemovedNode } from './rollback-journal-types.ts';
import { NO_SLOT, SlotIndex } from './slot-hash-index.ts';
import { nextVersion, type Moment } from './write-stamps.ts';

const NO_BYTES = new Uint8Array(0);

/** `keepsValue` is true if only metadata will change. The callback may move any arena record. */
type BeforeChange = (slot: number, keepsValue?: boolean) => void;

/**
 * With one JavaScript object per znode, garbage collection would take longer as the tree grows.
 * This store keeps the tree in typed arrays outside the heap instead: a row of integers per znode,
 * names and values in an arena, a hash index by (parent, name), and a treap of each znode's
 * children. The garbage collector sees a few hundred large buffers, however large the tree is.
 *
 * A znode is identified by its slot, which never changes. The store validates nothing: callers
 * check that a parent exists, that a name is new, and so on. Data is passed as a range of bytes and
 * is copied. A length of -1 means null.
 */
export class ColumnStore {
  /** The index of the root znode in the znode table. The root always exists. */
  readonly root = f.ROOT_SLOT;
  readonly table: NodeTable;
  readonly #index = new SlotIndex();
  readonly #order: ChildOrder;
  readonly extras: ZnodeLifetimes;
  readonly quotas: QuotaTable;
  readonly acls: AclTable;
  readonly #copies = new CopyPool();
  #undo: Journal | undefined;
  readonly #seed: number;
  /** Called before a row is changed, taken into use or freed, while a snapshot is being taken. */
  #beforeChange: BeforeChange | undefined;

  constructor(seed = 0, slabBytes?: number) {
    this.table = new NodeTable(slabBytes);
    this.extras = new ZnodeLifetimes(this.table);
    this.quotas = new QuotaTable(this.table);
    this.#seed = seed | 0;
    this.#order = new ChildOrder(this.table, this.#seed);
    this.acls = new AclTable(this.table, this.#seed);
  }

  /** Creates a store that has only the root, whose stat is all zeros. */
  static withRoot(seed = 0, slabBytes?: number): ColumnStore {
    const store = new ColumnStore(seed, slabBytes);
    const { table } = store;
    const root = table.rows.allocate();
    table.makeRecord(root, NO_BYTES, 0, 0, 0);
    table.putValue(root, NO_BYTES, 0, 0);
    table.digestNode(root, 1);
    return store;
  }

  /** The number of znodes, including the root. */
  get count(): number {
    return this.table.rows.count;
  }

  /** Sets or removes a callback that lets a snapshot in progress save a znode before it changes. */
  observe(beforeChange: BeforeChange | undefined): void {
    this.#beforeChange = beforeChange;
  }

  /**
   * Frees the memory of the znodes in place, because unfinished reads may still refer to this
   * store. Sessions, counts and digests remain.
   */
  discard(): void {
    this.table.discard();
    this.extras.table.rows.discard();
    this.#index.clear();
  }

  /** Returns the znode table's index of the child with this name, or NO_SLOT if there is none. */
  child(parent: number, name: Name): number {
    const { bytes, start, end } = name;
    let slot = this.#index.first(this.#hashOf(parent, name.hash));
    while (slot !== NO_SLOT && !this.table.isChild(slot, parent, bytes, start, end)) slot = this.#index.next();
    if (slot === NO_SLOT) this.table.rows.failIfDiscarded();
    return slot;
  }

  /** Returns the hash under which the index stores the child with this name. */
  indexHash(parent: number, name: Name): number {
    return this.#hashOf(parent, name.hash);
  }

  /** Prefetches the znodes of the first `count` index hashes, and overwrites the hashes. */
  touch(hashes: Int32Array, count: number): number {
    const { rows, arena } = this.table;
    // Use one loop for each kind of read, so that the reads in a loop are independent and can
    // overlap.
    for (let i = 0; i < count; i++) hashes[i] = this.#index.peek(hashes[i]!);
    for (let i = 0; i < count; i++) if (hashes[i] !== NO_SLOT) hashes[i] = rows.get(hashes[i]!, f.REF);
    let seen = 0;
    for (let i = 0; i < count; i++) if (hashes[i] !== NO_SLOT) seen ^= arena.peek(hashes[i]!);
    return seen;
  }

  /** Creates a znode, and updates its parent's cversion, pzxid and create counter. */
  insert(parent: number, name: Name, bytes: Uint8Array, start: number, length: number, moment: Moment): number {
    const { table } = this;
    const slot = table.rows.allocate();
    this.#beforeChange?.(slot);
    this.#beforeChange?.(parent, true);
    this.#undo?.onInsert(slot, parent);
    table.makeRecord(slot, name.bytes, name.start, name.end, length);
    const row = table.rows.chunk(slot);
    const at = table.rows.at(slot);
    row[at + f.CHILD_ROOT] = 0;
    row[at + f.CHILD_COUNT] = 0;
    row[at + f.CZXID_EPOCH] = row[at + f.MZXID_EPOCH] = row[at + f.PZXID_EPOCH] = moment.epoch;
    row[at + f.CZXID_COUNTER] = row[at + f.MZXID_COUNTER] = row[at + f.PZXID_COUNTER] = moment.counter;
    row[at + f.CTIME_LOW] = row[at + f.MTIME_LOW] = moment.timeLow;
    row[at + f.CTIME_HIGH] = row[at + f.MTIME_HIGH] = moment.timeHigh;
    row[at + f.AVERSION] = row[at + f.VERSION] = row[at + f.CVERSION] = row[at + f.CREATES] = 0;
    row[at + f.EXTRA] = 0;
    table.putValue(slot, bytes, start, length);
    this.#link(slot, parent, name.hash);
    table.hashPath(slot, parent);
    table.digestNode(slot, 1);
    this.#updateParent(parent, 1, moment);
    if (this.quotas.count !== 0) this.quotas.charge(parent, 1, Math.max(0, length));
    return slot;
  }

  /** Makes an implicit container persistent, and leaves any other znode as it is. */
  keep(node: number): void {
    if (this.extras.isImplicit(node)) this.makePersistent(node);
  }

  /** Makes any container persistent, and leaves any other znode as it is. */
  makePersistent(node: number): void {
    if (this.extras.mode(node) !== MODE_CONTAINER) return;
    this.#beforeChange?.(node, true);
    this.#undo?.onKeep(node);
    this.extras.clearMode(node);
  }

  /** Sets a znode's quota, or removes it if `quota` is undefined. */
  setQuota(node: number, quota: Quota | undefined): void {
    this.#beforeChange?.(node, true);
    if (quota !== undefined) this.keep(node);
    this.quotas.set(node, quota);
  }

  /** Replaces a znode's ACL and increments its `aversion`. A transaction cannot undo this. */
  setAcl(node: number, acl: StoredAcl | undefined): void {
    this.#beforeChange?.(node, true);
    this.keep(node);
    this.acls.replace(node, acl);
  }

  /** Records all later changes in an undo log, until it is called again with undefined. */
  journal(undo: Journal | undefined): void {
    this.#undo = undo;
  }

  /** Replaces a znode's data, and updates its version, mzxid and mtime. */
  setData(node: number, bytes: Uint8Array, start: number, length: number, moment: Moment): void {
    const { table } = this;
    this.#beforeChange?.(node);
    this.#undo?.onSet(node);
    this.keep(node);
    if (this.quotas.count !== 0) {
      this.quotas.charge(node, 0, Math.max(0, length) - Math.max(0, table.rows.get(node, f.DATA_LENGTH)));
    }
    table.digestData(node, -1);
    table.resizeRecord(node, length);
    table.putValue(node, bytes, start, length);
    const row = table.rows.chunk(node);
    const at = table.rows.at(node);
    row[at + f.VERSION] = nextVersion(row[at + f.VERSION]!);
    row[at + f.MZXID_EPOCH] = moment.epoch;
    row[at + f.MZXID_COUNTER] = moment.counter;
    row[at + f.MTIME_LOW] = moment.timeLow;
    row[at + f.MTIME_HIGH] = moment.timeHigh;
    table.digestData(node, 1);
  }

  /** Removes a znode, and updates its parent's cversion and pzxid. */
  remove(node: number, moment: Moment): void {
    const parent = this.parentOf(node);
    this.#beforeChange?.(node);
    this.#beforeChange?.(parent, true);
    this.#undo?.onRemove(node, parent);
    this.take(node, parent);
    this.#updateParent(parent, -1, moment);
  }

  /** Unlinks and frees a znode. Of its parent's stat, only the child count changes. */
  take(node: number, parent: number): void {
    const { table } = this;
    const { rows } = table;
    if (this.quotas.count !== 0) {
      this.quotas.set(node, undefined);
      this.quotas.charge(parent, -1, -Math.max(0, rows.get(node, f.DATA_LENGTH)));
    }
    if (rows.get(node, f.EXTRA) !== 0) this.extras.clearMode(node);
    if (this.acls.count !== 0) this.acls.set(node, undefined);
    table.digestNode(node, -1);
    this.#order.remove(parent, node);
    this.#index.remove(rows.get(node, f.HASH), node);
    rows.set(node, f.NAME_MARK, 0);
    table.arena.free(rows.get(node, f.REF));
    rows.free(node);
    rows.set(parent, f.CHILD_COUNT, rows.get(parent, f.CHILD_COUNT) - 1);
  }

  /** Adds a named znode to the index and to the sorted children of its parent. */
  #link(slot: number, parent: number, hash: number): void {
    const { rows } = this.table;
    const indexed = this.#hashOf(parent, hash);
    rows.set(slot, f.PARENT, parent);
    rows.set(slot, f.HASH, indexed);
    rows.set(parent, f.CHILD_COUNT, rows.get(parent, f.CHILD_COUNT) + 1);
    this.#index.add(indexed, slot);
    this.#order.add(parent, slot);
  }

  /** Undoes an insert. `family` holds the parent's earlier pzxid, cversion and create counter. */
  undoInsert(slot: number, parent: number, family: readonly number[]): void {
    this.take(slot, parent);
    this.setFamily(parent, family);
  }

  /** Rolls back a set of a znode's data. `words` holds the data fields from before the set. */
  undoSet(slot: number, words: readonly number[], value: Uint8Array): void {
    const { table } = this;
    const length = words[f.DATA_LENGTH - f.DATA]!;
    if (this.quotas.count !== 0) {
      this.quotas.charge(slot, 0, Math.max(0, length) - Math.max(0, table.rows.get(slot, f.DATA_LENGTH)));
    }
    table.digestData(slot, -1);
    table.resizeRecord(slot, length);
    table.putValue(slot, value, 0, length);
    table.rows.chunk(slot).set(words, table.rows.at(slot) + f.DATA);
    table.digestData(slot, 1);
  }

  /** Undoes a removal, and restores the znode to its original slot. */
  undoRemove(node: RemovedNode, parent: number, family: readonly number[]): void {
    const { table } = this;
    const { slot, name, value, image } = node;
    // Other undo entries refer to the znode's old slot.
    assert(table.rows.allocate() === slot, 'a rollback restored a znode to a different slot');
    this.#beforeChange?.(slot);
    const length = image[f.DATA_LENGTH - f.IMAGE]!;
    table.makeRecord(slot, name, 0, name.length, length);
    table.rows.chunk(slot).set(image, table.rows.at(slot) + f.IMAGE);
    table.putValue(slot, value, 0, length);
    for (const field of [f.CHILD_ROOT, f.CHILD_COUNT, f.EXTRA]) table.rows.set(slot, field, 0);
    this.#link(slot, parent, nameHash(name, 0, name.length, this.#seed));
    table.digestNode(slot, 1);
    if (node.params !== undefined) this.extras.setMode(slot, node.mode, node.params[0], node.params[1]);
    this.acls.set(slot, node.acl);
    this.setFamily(parent, family);
    if (node.quota !== undefined) this.quotas.set(slot, node.quota);
    // Charge only this znode to the quotas. Its descendants are charged when they are restored.
    if (this.quotas.count !== 0) this.quotas.charge(slot, 1, Math.max(0, length));
  }

  setFamily(parent: number, family: readonly number[]): void {
    const { table } = this;
    this.#beforeChange?.(parent, true);
    table.digestFamily(parent, -1);
    table.rows.chunk(parent).set(family, table.rows.at(parent) + f.FAMILY);
    table.digestFamily(parent, 1);
    if (table.rows.get(parent, f.EXTRA) !== 0) this.extras.onChildrenChanged(parent);
  }

  /** Links a znode from a snapshot into the tree. The row of its parent must be reserved. */
  linkRestored(slot: number, parent: number): void {
    const { table } = this;
    const start = table.nameOffset(slot);
    this.#link(slot, parent, nameHash(table.recordBytes(slot), start, start + table.nameLength(slot), this.#seed));
  }

  #updateParent(parent: number, created: 1 | -1, moment: Moment): void {
    const { table } = this;
    const row = table.rows.chunk(parent);
    const at = table.rows.at(parent);
    table.digestFamily(parent, -1);
    row[at + f.CVERSION] = nextVersion(row[at + f.CVERSION]!);
    row[at + f.PZXID_EPOCH] = moment.epoch;
    row[at + f.PZXID_COUNTER] = moment.counter;
    if (created === 1) row[at + f.CREATES] = (row[at + f.CREATES]! + 1) | 0;
    table.digestFamily(parent, 1);
    if (row[at + f.EXTRA] !== 0) this.extras.onChildrenChanged(parent);
  }

  stat(node: number): Stat {
    const row = this.table.rows.chunk(node);
    const at = this.table.rows.at(node);
    const owner = row[at + f.EXTRA] === 0 ? ZXID_ZERO : (this.extras.owner(node) ?? ZXID_ZERO);
    return f.statOfRow(row, at, owner, row[at + f.CHILD_COUNT]!);
  }

  /** Writes a znode's stat into `words` from `start`, in the layout of `writeStat`. */
  statWords(node: number, words: Int32Array, start: number): void {
    const row = this.table.rows.chunk(node);
    const at = this.table.rows.at(node);
    const owner = row[at + f.EXTRA] === 0 ? undefined : this.extras.owner(node);
    words[start] = row[at + f.CZXID_EPOCH]!;
    words[start + 1] = row[at + f.CZXID_COUNTER]!;
    words[start + 2] = row[at + f.MZXID_EPOCH]!;
    words[start + 3] = row[at + f.MZXID_COUNTER]!;
    words[start + 4] = row[at + f.PZXID_EPOCH]!;
    words[start + 5] = row[at + f.PZXID_COUNTER]!;
    words[start + 6] = row[at + f.CTIME_LOW]!;
    words[start + 7] = row[at + f.CTIME_HIGH]!;
    words[start + 8] = row[at + f.MTIME_LOW]!;
    words[start + 9] = row[at + f.MTIME_HIGH]!;
    words[start + 10] = row[at + f.VERSION]!;
    words[start + 11] = row[at + f.CVERSION]!;
    words[start + 12] = row[at + f.AVERSION]!;
    words[start + 13] = owner?.epoch ?? 0;
    words[start + 14] = owner?.counter ?? 0;
    words[start + 15] = Math.max(0, row[at + f.DATA_LENGTH]!);
    words[start + 16] = row[at + f.CHILD_COUNT]!;
  }

  version(node: number): number {
    return this.table.rows.get(node, f.VERSION);
  }

  parentOf(node: number): number {
    return this.table.rows.get(node, f.PARENT);
  }

  childCount(node: number): number {
    return this.table.rows.get(node, f.CHILD_COUNT);
  }

  /** The number of children ever created under the znode, modulo 2^32. */
  creates(node: number): number {
    return this.table.rows.get(node, f.CREATES) >>> 0;
  }

  isEphemeral(node: number): boolean {
    return this.table.rows.get(node, f.EXTRA) !== 0 && this.extras.mode(node) === MODE_EPHEMERAL;
  }

  /** Returns the length of a znode's data in bytes, or 0 if the data is null. */
  dataLength(node: number): number {
    return Math.max(0, this.table.rows.get(node, f.DATA_LENGTH));
  }

  /** Whether the znode was created by the write with this zxid. */
  wasCreatedBy(node: number, epoch: number, counter: number): boolean {
    const { rows } = this.table;
    return rows.get(node, f.CZXID_EPOCH) >>> 0 === epoch && rows.get(node, f.CZXID_COUNTER) >>> 0 === counter;
  }

  /** Sorts znodes by czxid, and those created in one transaction by the hashes of their paths. */
  inOrderOfCreation(nodes: readonly number[]): number[] {
    const { rows } = this.table;
    const word = (node: number, field: number): number => rows.get(node, field) >>> 0;
    const fields = [f.CZXID_EPOCH, f.CZXID_COUNTER, f.PATH_A, f.PATH_B];
    return [...nodes].sort((a, b) => {
      const field = fields.find((one) => word(a, one) !== word(b, one));
      return field === undefined ? 0 : word(a, field) - word(b, field);
    });
  }

  /** Compares a znode's data with the given bytes, for sorting. Null (length -1) sorts first. */
  compareData(node: number, bytes: Uint8Array, start: number, length: number): number {
    const own = this.table.rows.get(node, f.DATA_LENGTH);
    const record = this.table.recordBytes(node);
    const offset = this.table.valueOffset(node);
    for (let i = 0; i < own && i < length; i++) {
      const difference = record[offset + i]! - bytes[start + i]!;
      if (difference !== 0) return difference;
    }
    return own - length;
  }

  /** Returns a znode and its descendants, parents first, or undefined if they exceed `max`. */
  subtree(top: number, max: number): number[] | undefined {
    const slots = [top];
    for (let i = 0; i < slots.length; i++) {
      const slot = slots[i]!;
      if (this.childCount(slot) === 0) continue;
      if (slots.length + this.childCount(slot) > max) return undefined;
      for (const child of this.childrenAfter(slot, NO_BYTES, 0, 0, Infinity)) slots.push(child);
    }
    return slots;
  }

  /** Returns a copy of the znode's data, or a view that is valid until the next change. */
  data(node: number, asView = false): Uint8Array | null {
    const length = this.table.rows.get(node, f.DATA_LENGTH);
    if (length < 0) return null;
    const bytes = this.table.recordBytes(node);
    const start = this.table.valueOffset(node);
    return asView ? bytes.subarray(start, start + length) : this.#copies.copy(bytes, start, length);
  }

  /** Whether the znode's data equals these bytes. Null data equals no sequence of bytes. */
  hasData(node: number, bytes: Uint8Array, start: number, length: number): boolean {
    return this.table.rows.get(node, f.DATA_LENGTH) === length && this.compareData(node, bytes, start, length) === 0;
  }

  name(node: number): string {
    const start = this.table.nameOffset(node);
    return readUtf8(this.table.recordBytes(node), start, start + this.table.nameLength(node));
  }

  /** Returns up to `limit` children, sorted by name, whose names sort after the given bytes. */
  childrenAfter(node: number, bytes: Uint8Array, start: number, end: number, limit: number): number[] {
    return this.#order.after(node, bytes, start, end, limit);
  }

  #hashOf(parent: number, hash: number): number {
    return finish(hash ^ Math.imul(parent + 1, 0x9e3779b1));
  }
}
