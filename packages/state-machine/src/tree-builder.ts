import {
  LEVEL_OF_ZOOKEEPER,
  MODE_CONTAINER,
  MODE_EPHEMERAL,
  MODE_TTL,
  nameHash,
  type Acl,
  type Name,
  type SessionId,
  type Zxid,
} from '@zkl/wire';
import { assert } from './assert.ts';
import type { State } from './state.ts';
import type { ColumnStore } from './store/column-store.ts';
import { ORIGIN_EXPLICIT } from './store/znode-lifetimes.ts';
import * as f from './store/node-fields.ts';
import { copyBytes } from './store/node-table.ts';
import { secretWord } from './store/session-table.ts';
import { NO_SLOT } from './store/slot-hash-index.ts';

const SLASH = 0x2f;
const NO_BYTES: Uint8Array = new Uint8Array(0);
const FOUND_ROOT = { node: f.ROOT_SLOT, bytes: NO_BYTES, start: 0, length: 0 };

/** The fields of a znode's stat that do not follow from its data, children and owner. */
export interface ImportedStat {
  czxid: Zxid;
  mzxid: Zxid;
  pzxid: Zxid;
  ctimeMs: number;
  mtimeMs: number;
  version: number;
  aversion: number;
  /** The number of children ever created, as an int32. It is the next sequential suffix. */
  creates: number;
}

/** Whether an imported znode is ephemeral, a container or has a TTL. */
export type ImportedLifetime =
  | { readonly kind: 'ephemeral'; readonly owner: SessionId }
  | { readonly kind: 'container' }
  | { readonly kind: 'ttl'; readonly ttlMs: number };

/** An open session to import. Neither the epoch nor the counter of its id may be 0. */
export interface ImportedSession {
  readonly id: SessionId;
  readonly timeoutMs: number;
  readonly secretHash: Uint8Array;
}

/** The parts of an imported ZooKeeper state other than its znodes. */
export interface ImportedState {
  /** The feature level that the tree needs. Default: the first that has ACLs. */
  readonly level?: number | undefined;
  readonly zxid: Zxid;
  readonly timeMs: number;
  /** The open sessions. They must include the owner of every ephemeral znode. */
  readonly sessions: Iterable<ImportedSession>;
  /**
   * Returns a znode's ACL, or undefined for the open ACL. Each distinct object is encoded only
   * once.
   */
  aclOf(node: number): Acl | undefined;
  lifetimeOf(node: number): ImportedLifetime | undefined;
}

/**
 * Fills an empty state with znodes that another system has created, keeping their stats. It writes
 * straight into the store, so a large tree needs no JavaScript object per znode. A znode is named
 * by a small integer, which is reused after the znode is removed.
 *
 * The builder checks neither paths nor limits, and the state is invalid until `finish` returns.
 */
export class TreeBuilder {
  readonly root: number = f.ROOT_SLOT;
  readonly #state: State;
  readonly #store: ColumnStore;
  readonly #seed: number;
  readonly #name: Name = { bytes: NO_BYTES, start: 0, end: 0, hash: 0 };
  /** Siblings arrive together, so the same parent is looked up many times in a row. */
  #lastFound = FOUND_ROOT;

  constructor(state: State, seed: number) {
    assert(state.epoch === 0 && state.counter === 0 && state.store.count === 1, 'the state is not empty');
    this.#state = state;
    this.#store = state.store;
    this.#seed = seed;
  }

  /** Returns the child whose name is `bytes` from `start` to `end`. */
  child(parent: number, bytes: Uint8Array, start: number, end: number): number | undefined {
    const name = this.#name;
    name.bytes = bytes;
    name.start = start;
    name.end = end;
    name.hash = nameHash(bytes, start, end, this.#seed);
    const node = this.#store.child(parent, name);
    return node === NO_SLOT ? undefined : node;
  }

  /**
   * Returns the znode whose path is `bytes` from `start` to `end`. An empty path is the root. These
   * bytes must not be overwritten afterwards.
   */
  find(bytes: Uint8Array, start: number, end: number): number | undefined {
    if (this.#isLastFound(bytes, start, end)) return this.#lastFound.node;
    let node: number | undefined = this.root;
    for (let first = start + 1, at = first; first < end && node !== undefined; at++) {
      if (at < end && bytes[at] !== SLASH) continue;
      node = this.child(node, bytes, first, at);
      first = at + 1;
    }
    if (node !== undefined) this.#lastFound = { node, bytes, start, length: end - start };
    return node;
  }

  #isLastFound(bytes: Uint8Array, start: number, end: number): boolean {
    const last = this.#lastFound;
    if (last.length !== end - start) return false;
    for (let at = last.length - 1; at >= 0; at--) if (bytes[start + at] !== last.bytes[last.start + at]) return false;
    return true;
  }

  /** Adds a child that does not exist yet. Call `setStat` next. */
  insert(parent: number, bytes: Uint8Array, nameStart: number, nameEnd: number, data: Uint8Array | null): number {
    const { table } = this.#store;
    const node = table.rows.allocate();
    table.rows.set(node, f.CHILD_ROOT, 0);
    table.rows.set(node, f.CHILD_COUNT, 0);
    table.makeRecord(node, bytes, nameStart, nameEnd, data?.length ?? -1);
    table.putValue(node, data ?? NO_BYTES, 0, data?.length ?? -1);
    this.#store.linkRestored(node, parent);
    table.hashPath(node, parent);
    return node;
  }

  /** Removes a znode without children. The stat of its parent does not change. */
  remove(node: number): void {
    const parent = this.parent(node);
    this.#lastFound = FOUND_ROOT;
    this.#store.take(node, parent);
  }

  setData(node: number, data: Uint8Array | null): void {
    const { table } = this.#store;
    table.resizeRecord(node, data?.length ?? -1);
    table.putValue(node, data ?? NO_BYTES, 0, data?.length ?? -1);
  }

  /** Returns a view of the znode's data, which is valid until the tree changes. Null is empty. */
  data(node: number): Uint8Array {
    const { table } = this.#store;
    const start = table.valueOffset(node);
    return table.recordBytes(node).subarray(start, start + this.#store.dataLength(node));
  }

  dataLength(node: number): number {
    return this.#store.dataLength(node);
  }

  parent(node: number): number {
    return this.#store.table.rows.get(node, f.PARENT);
  }

  childCount(node: number): number {
    return this.#store.childCount(node);
  }

  /** Returns a znode and its descendants, parents first. */
  subtree(node: number): number[] {
    return this.#store.subtree(node, Infinity)!;
  }

  stat(node: number): ImportedStat {
    const { czxid, mzxid, pzxid, ctimeMs, mtimeMs, version, aversion } = this.#store.stat(node);
    return { czxid, mzxid, pzxid, ctimeMs, mtimeMs, version, aversion, creates: this.#store.creates(node) | 0 };
  }

  /** Sets a znode's stat. The times must be non-negative safe integers. */
  setStat(node: number, stat: ImportedStat): void {
    const { rows } = this.#store.table;
    const row = rows.chunk(node);
    const at = rows.at(node);
    row[at + f.CZXID_EPOCH] = stat.czxid.epoch;
    row[at + f.CZXID_COUNTER] = stat.czxid.counter;
    row[at + f.MZXID_EPOCH] = stat.mzxid.epoch;
    row[at + f.MZXID_COUNTER] = stat.mzxid.counter;
    row[at + f.PZXID_EPOCH] = stat.pzxid.epoch;
    row[at + f.PZXID_COUNTER] = stat.pzxid.counter;
    row[at + f.CTIME_LOW] = f.lowWord(stat.ctimeMs);
    row[at + f.CTIME_HIGH] = f.highWord(stat.ctimeMs);
    row[at + f.MTIME_LOW] = f.lowWord(stat.mtimeMs);
    row[at + f.MTIME_HIGH] = f.highWord(stat.mtimeMs);
    row[at + f.VERSION] = stat.version;
    row[at + f.AVERSION] = stat.aversion;
    row[at + f.CREATES] = stat.creates;
  }

  /**
   * Visits every znode, in no particular order. Its path is the first `length` bytes of `path`, and
   * is empty for the root. `path` is reused between calls, and `visit` must not change the tree.
   */
  forEach(visit: (node: number, path: Uint8Array, length: number) => void): void {
    const { table } = this.#store;
    let path = new Uint8Array(0);
    let [lastParent, parentLength] = [this.root, 0];
    visit(this.root, path, 0);
    // In the order of the slots, memory is read sequentially and most neighbours are siblings.
    for (let node = this.root + 1; node < table.rows.end; node++) {
      if (!table.isLive(node)) continue;
      const parent = this.parent(node);
      let top = parent;
      if (parent !== lastParent) {
        top = this.root;
        lastParent = parent;
        parentLength = 0;
        for (let up = parent; up !== top; up = this.parent(up)) parentLength += 1 + table.nameLength(up);
      }
      const length = parentLength + 1 + table.nameLength(node);
      if (length > path.length) {
        path = new Uint8Array(2 * length);
        top = this.root;
      }
      for (let up = node, start = length; up !== top; up = this.parent(up)) {
        start -= table.nameLength(up);
        copyBytes(table.recordBytes(up), table.nameOffset(up), table.nameLength(up), path, start);
        path[--start] = SLASH;
      }
      visit(node, path, length);
    }
  }

  /** Adds the sessions and the zxid to the imported tree. Call it after the last znode. */
  finish(imported: ImportedState): void {
    const state = this.#state;
    const { table, extras, acls } = this.#store;
    state.epoch = imported.zxid.epoch;
    state.counter = imported.zxid.counter;
    state.timeMs = imported.timeMs;
    state.rules.set({ level: imported.level ?? LEVEL_OF_ZOOKEEPER });
    for (const { id, timeoutMs, secretHash } of imported.sessions) {
      extras.sessions.add(id.epoch, id.counter, (i) => (i === 0 ? timeoutMs : secretWord(secretHash, 0, i - 1)));
    }
    const records = new Map<Acl, ReturnType<typeof acls.intern>>();
    table.digestA = table.digestB = 0;
    for (let node = 0; node < table.rows.end; node++) {
      if (!table.isLive(node)) continue;
      // cversion counts every create and delete of a child, and deletes are creates minus children.
      table.rows.set(node, f.CVERSION, 2 * this.#store.creates(node) - this.childCount(node));
      table.digestNode(node, 1);
      const acl = imported.aclOf(node);
      if (acl !== undefined) {
        if (!records.has(acl)) records.set(acl, acls.intern(acl));
        acls.set(node, records.get(acl));
      }
      const lifetime = imported.lifetimeOf(node);
      if (lifetime !== undefined) this.#setLifetime(node, lifetime);
    }
  }

  #setLifetime(node: number, lifetime: ImportedLifetime): void {
    const store = this.#store;
    if (lifetime.kind === 'ephemeral')
      store.extras.setMode(node, MODE_EPHEMERAL, lifetime.owner.epoch, lifetime.owner.counter);
    else if (lifetime.kind === 'container') store.extras.setMode(node, MODE_CONTAINER, ORIGIN_EXPLICIT, 0);
    else store.extras.setMode(node, MODE_TTL, f.lowWord(lifetime.ttlMs), f.highWord(lifetime.ttlMs));
  }
}
