import { ZnodeStateMachine, type ImportedStat, type TreeBuilder } from '@zkl/state-machine';
import { compareZxids, isOpenAcl, ZXID_ZERO, type Acl, type ClusterLimits, type Zxid } from '@zkl/wire';
import type { JuteReader } from '../jute.ts';
import { FormatError } from './import-error.ts';

const SLASH = 0x2f;
const SYSTEM_PATH = Buffer.from('/zookeeper');

/** Stands for an ACL that a snapshot refers to but lacks, because it was created meanwhile. */
export const MISSING_ACL: Acl = [];

/** A znode as a snapshot or a create transaction describes it. */
export interface ZnodeRecord {
  readonly data: Uint8Array | null;
  /** Undefined if the znode is open. */
  readonly acl: Acl | undefined;
  readonly stat: ImportedStat;
  /** The `ephemeralOwner` in ZooKeeper's files: 0, a session, or the mark of a container or TTL. */
  readonly owner: Zxid;
}

/**
 * ZooKeeper's tree and sessions while its files are read.
 *
 * ZooKeeper writes a snapshot while it applies transactions, so the snapshot is fuzzy: each znode
 * may already show some of the transactions that are replayed over it. Replay still ends in the
 * right state, because transactions contain results instead of requests, and by these rules:
 *
 * - A create replaces an existing znode and its subtree. All their later changes are in the log.
 * - A change of a missing znode, or below one, is ignored. A later transaction deletes that znode.
 * - A parent's `pzxid` and count of creates are not set by a transaction older than its `pzxid`.
 *
 * Paths are ranges of a buffer, which saves a string for each znode.
 */
export class DataTree {
  readonly state: ZnodeStateMachine;
  readonly builder: TreeBuilder;
  /** The open sessions, by `keyOf` their id. */
  readonly sessions = new Map<string, { readonly id: Zxid; readonly timeoutMs: number }>();
  /** The znodes whose owner is not 0. */
  readonly owners = new Map<number, Zxid>();
  readonly #owned = new Map<string, Set<number>>();
  readonly #acls: (Acl | undefined)[] = [undefined];
  readonly #aclsByBytes = new Map<string, Acl>();

  constructor(limits: ClusterLimits) {
    this.state = new ZnodeStateMachine({ limits });
    this.builder = this.state.treeBuilder();
  }

  /** Adds what ZooKeeper has before its first transaction, for a log without a snapshot. */
  addSystemZnode(): void {
    const znode = { data: new Uint8Array(0), acl: undefined, stat: newStat(ZXID_ZERO, 0), owner: ZXID_ZERO };
    this.put(SYSTEM_PATH, 0, SYSTEM_PATH.length, znode);
  }

  /** Removes `/zookeeper` and its subtree, which zkl's front end provides itself. */
  removeSystemZnodes(): void {
    const node = this.builder.find(SYSTEM_PATH, 0, SYSTEM_PATH.length);
    if (node !== undefined) this.#removeSubtree(node);
  }

  /** Reads an ACL. Returns the same object for equal ACLs, and undefined for an open one. */
  readAcl(reader: JuteReader): Acl | undefined {
    const start = reader.at;
    const acl = reader.vector(() => ({ permissions: reader.int(), scheme: reader.text(), id: reader.text() }));
    // ZooKeeper allows everything on a znode whose ACL is empty.
    if (acl.length === 0 || isOpenAcl(acl)) return undefined;
    return this.#aclsByBytes.getOrInsert(reader.bytes.toString('latin1', start, reader.at), acl);
  }

  aclOf(node: number): Acl | undefined {
    return this.#acls[node];
  }

  setAcl(node: number, acl: Acl | undefined): void {
    this.#acls[node] = acl;
  }

  /** Sets the root from a snapshot. Its owner is ignored. */
  putRoot({ data, acl, stat }: ZnodeRecord): void {
    const { builder } = this;
    builder.setData(builder.root, data);
    builder.setStat(builder.root, stat);
    this.setAcl(builder.root, acl);
  }

  /** Adds or replaces a znode, and returns its parent. Does nothing if the parent is missing. */
  put(bytes: Buffer, start: number, end: number, { data, acl, stat, owner }: ZnodeRecord): number | undefined {
    const { builder } = this;
    const slash = lastSlash(bytes, start, end);
    const parent = builder.find(bytes, start, slash);
    if (parent === undefined) return undefined;
    const existing = builder.child(parent, bytes, slash + 1, end);
    if (existing !== undefined) this.#removeSubtree(existing);
    const node = builder.insert(parent, bytes, slash + 1, end, data);
    builder.setStat(node, stat);
    this.setAcl(node, acl);
    if (owner.epoch !== 0 || owner.counter !== 0) {
      const key = keyOf(owner);
      this.owners.set(node, owner);
      this.#owned.set(key, (this.#owned.get(key) ?? new Set<number>()).add(node));
    }
    return parent;
  }

  /** Replays a delete. The parent is updated even if the snapshot already lacks the znode. */
  delete(bytes: Buffer, start: number, end: number, zxid: Zxid): void {
    const slash = lastSlash(bytes, start, end);
    const parent = this.builder.find(bytes, start, slash);
    if (parent === undefined) return;
    const node = this.builder.child(parent, bytes, slash + 1, end);
    if (node !== undefined) this.#removeSubtree(node);
    this.onChildChange(parent, zxid);
  }

  /** Ends a session and deletes its ephemeral znodes. Returns their number. */
  closeSession(id: Zxid, zxid: Zxid): number {
    const key = keyOf(id);
    let count = 0;
    for (const node of this.#owned.get(key) ?? []) {
      this.onChildChange(this.builder.parent(node), zxid);
      this.#removeSubtree(node);
      count++;
    }
    this.sessions.delete(key);
    return count;
  }

  /** Records a delete of a child or, with the parent's new count of `creates`, a create. */
  onChildChange(parent: number, zxid: Zxid, creates?: number): void {
    const stat = this.builder.stat(parent);
    if (compareZxids(zxid, stat.pzxid) < 0) return;
    stat.pzxid = zxid;
    stat.creates = creates ?? stat.creates;
    this.builder.setStat(parent, stat);
  }

  #removeSubtree(top: number): void {
    for (const node of this.builder.subtree(top).reverse()) {
      this.builder.remove(node);
      const owner = this.owners.get(node);
      if (owner === undefined) continue;
      this.owners.delete(node);
      const owned = this.#owned.get(keyOf(owner))!;
      owned.delete(node);
      if (owned.size === 0) this.#owned.delete(keyOf(owner));
    }
  }
}

export function keyOf({ epoch, counter }: Zxid): string {
  return `${epoch}:${counter}`;
}

/** The stat of a znode that the transaction `zxid` has just created. */
export function newStat(zxid: Zxid, timeMs: number): ImportedStat {
  return {
    czxid: zxid,
    mzxid: zxid,
    pzxid: zxid,
    ctimeMs: timeMs,
    mtimeMs: timeMs,
    version: 0,
    aversion: 0,
    creates: 0,
  };
}

/** Reads a time in milliseconds since 1970. */
export function readTime(reader: JuteReader): number {
  const timeMs = reader.long();
  // The limit is that of `Date`.
  if (timeMs < 0 || timeMs > 8.64e15) throw new FormatError(`has the impossible time ${timeMs}`);
  return timeMs;
}

/** Returns the offset of the slash before the name of a znode other than the root. */
function lastSlash(bytes: Buffer, start: number, end: number): number {
  if (end - start < 2 || bytes[start] !== SLASH || bytes[end - 1] === SLASH) {
    throw new FormatError('has an invalid path');
  }
  let at = end - 1;
  while (bytes[at] !== SLASH) at--;
  return at;
}
