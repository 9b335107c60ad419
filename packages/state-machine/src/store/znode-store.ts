import type { Name, Stat } from '@zkl/wire';

/** The zxid and the timestamp (as two 32-bit words) of the current write. The object is reused. */
export interface Moment {
  epoch: number;
  counter: number;
  timeLow: number;
  timeHigh: number;
}

/**
 * The operations on the tree of znodes. A znode is identified by its slot, which never changes. The
 * store validates nothing: callers check that a parent exists, that a name is new, and so on. Data
 * is passed as a range of bytes and is copied. A length of -1 means null.
 */
export interface ZnodeStore {
  /** The number of znodes, including the root. */
  readonly count: number;
  /** The index of the root znode in the znode table. The root always exists. */
  readonly root: number;
  /** Returns the znode table's index of the child with this name, or NO_SLOT if there is none. */
  child(parent: number, name: Name): number;
  /** Creates a znode, and updates its parent's cversion, pzxid and create counter. */
  insert(parent: number, name: Name, bytes: Uint8Array, start: number, length: number, moment: Moment): number;
  /** Replaces a znode's data, and updates its version, mzxid and mtime. */
  setData(node: number, bytes: Uint8Array, start: number, length: number, moment: Moment): void;
  /** Removes a znode, and updates its parent's cversion and pzxid. */
  remove(node: number, moment: Moment): void;
  stat(node: number): Stat;
  version(node: number): number;
  childCount(node: number): number;
  /** The number of children ever created under the znode, modulo 2^32. */
  creates(node: number): number;
  /** Returns a copy of the znode's data. */
  data(node: number): Uint8Array | null;
  /** Whether the znode's data equals these bytes. Null data equals no sequence of bytes. */
  hasData(node: number, bytes: Uint8Array, start: number, length: number): boolean;
  name(node: number): string;
  /** Returns up to `limit` children, sorted by name, whose names sort after the given bytes. */
  childrenAfter(node: number, bytes: Uint8Array, start: number, end: number, limit: number): number[];
}

/**
 * Returns the next znode version. Versions are int32, and skip -1 ("any version") when they wrap.
 */
export function nextVersion(version: number): number {
  const next = (version + 1) | 0;
  return next === -1 ? 0 : next;
}
