import { MODE_CONTAINER, MODE_EPHEMERAL, MODE_TTL, type SessionId, type Zxid } from '@zkl/wire';
import { assert } from '../assert.ts';
import * as x from './lifetime-table.ts';
import { LifetimeTable } from './lifetime-table.ts';
import * as f from './node-fields.ts';
import type { NodeTable } from './node-table.ts';
import { SessionTable } from './session-table.ts';
import { NO_SLOT } from './slot-hash-index.ts';
import type { TtlClock } from '../read-result-types.ts';
import { TtlHeap } from './ttl-heap.ts';

/** The delay before an expired TTL znode that still has children is checked again. */
const TTL_RECHECK_MS = 1_000;
/**
 * The maximum number of TTL znodes that one search examines. After a restore their ages are
 * unknown, so each must be examined once.
 */
const TTL_CHECKS_MAX = 20_000;

// The first parameter of a container's mode says who has created it.
/** A recipe or a caller: it is from below feature level 7, or was not marked at that level. */
export const ORIGIN_UNKNOWN = 0;
/** A recipe, as a missing part of its path. */
export const ORIGIN_IMPLICIT = 1;
/** A caller that asked for a container, from feature level 8 on. */
export const ORIGIN_EXPLICIT = 2;

/**
 * Manages ephemeral, container and TTL znodes, and indexes them so that a session's ephemerals,
 * empty containers and expired znodes are found without a scan. These indexes are derived from the
 * rest of the state, so they are in neither digests nor snapshots.
 */
export class ZnodeLifetimes {
  /**
   * The server's monotonic clock. It only schedules when TTL znodes are checked, and affects no
   * result.
   */
  nowMs = 0;
  readonly table = new LifetimeTable();
  readonly sessions = new SessionTable();
  readonly #nodes: NodeTable;
  readonly #ttl: TtlHeap;
  readonly #empty: EmptyContainers;

  constructor(nodes: NodeTable) {
    this.#nodes = nodes;
    this.#ttl = new TtlHeap(this.table);
    this.#empty = new EmptyContainers(this.table);
  }

  get ephemeralsAndContainers(): number {
    return this.table.rows.count - this.#ttl.count;
  }

  /**
   * Makes a znode ephemeral, a container or a TTL znode. Its row and path hash must be complete.
   * `a` and `b` are the id of the owning session, which must be open, or the two words of the TTL.
   */
  setMode(node: number, mode: number, a: number, b: number): void {
    const { rows } = this.#nodes;
    const slot = this.table.add(node, mode, a, b);
    rows.set(node, f.EXTRA, slot + 1);
    this.table.digest(slot, rows.get(node, f.PATH_A), rows.get(node, f.PATH_B), 1);
    if (mode === MODE_EPHEMERAL) this.#own(slot);
    if (mode === MODE_TTL) this.#ttl.add(slot, this.nowMs + this.#ttlMs(slot));
    if (mode === MODE_CONTAINER) this.onChildrenChanged(node);
  }

  /** Drops a znode's ephemeral, container or TTL attributes. */
  clearMode(node: number): void {
    const { rows } = this.#nodes;
    const slot = rows.get(node, f.EXTRA) - 1;
    const mode = this.table.get(slot, x.MODE);
    if (mode === MODE_EPHEMERAL) {
      const session = this.table.get(slot, x.SESSION) - 1;
      this.sessions.setFirst(session, this.table.unlink(slot, this.sessions.first(session)), -1);
    }
    if (mode === MODE_TTL) this.#ttl.remove(slot);
    if (mode === MODE_CONTAINER && this.#empty.has(slot)) this.#empty.remove(slot);
    this.table.digest(slot, rows.get(node, f.PATH_A), rows.get(node, f.PATH_B), -1);
    rows.set(node, f.EXTRA, 0);
    this.table.rows.free(slot);
  }

  /** Makes a znode a container. A snapshot in progress must have saved it already. */
  setContainer(node: number, origin: number): void {
    if (this.mode(node) !== 0) this.clearMode(node);
    this.setMode(node, MODE_CONTAINER, origin, 0);
  }

  /** Who has created a container. Undefined for any other znode. */
  originOf(node: number): number | undefined {
    return this.mode(node) === MODE_CONTAINER ? this.params(node)[0] : undefined;
  }

  /** Whether a znode is a container that a recipe has created, and that no user has written to. */
  isImplicit(node: number): boolean {
    return this.originOf(node) === ORIGIN_IMPLICIT;
  }

  /** Updates the list of empty containers after a child of this znode was created or deleted. */
  onChildrenChanged(node: number): void {
    const { rows } = this.#nodes;
    const slot = rows.get(node, f.EXTRA) - 1;
    if (this.table.get(slot, x.MODE) !== MODE_CONTAINER) return;
    const isListed = this.#empty.has(slot);
    if (isListed === this.isEmptied(node)) return;
    if (isListed) this.#empty.remove(slot);
    else this.#empty.add(slot, this.#isLowOnSequenceNumbers(node));
  }

  /**
   * Whether a container has used half of its sequence numbers. It should then be removed as soon as
   * it is empty, because numbers that wrap around would break the order of a queue.
   */
  #isLowOnSequenceNumbers(node: number): boolean {
    return this.#nodes.rows.get(node, f.CREATES) < 0;
  }

  /** Whether a znode has had children, and has none now. */
  isEmptied(node: number): boolean {
    const { rows } = this.#nodes;
    return rows.get(node, f.CHILD_COUNT) === 0 && rows.get(node, f.CREATES) !== 0;
  }

  #own(slot: number): void {
    const session = this.sessions.find(this.table.get(slot, x.PARAM_A) >>> 0, this.table.get(slot, x.PARAM_B) >>> 0);
    assert(session !== NO_SLOT, 'the session of an ephemeral znode does not exist');
    this.table.set(slot, x.SESSION, session + 1);
    this.sessions.setFirst(session, this.table.link(slot, this.sessions.first(session)), 1);
  }

  #mtimeMs(node: number): number {
    const { rows } = this.#nodes;
    return f.joinWords(rows.get(node, f.MTIME_LOW), rows.get(node, f.MTIME_HIGH));
  }

  #ttlMs(slot: number): number {
    return f.joinWords(this.table.get(slot, x.PARAM_A), this.table.get(slot, x.PARAM_B));
  }

  /** Returns a znode's TTL in milliseconds, or 0 if it has none. */
  ttlMsOf(node: number): number {
    return this.mode(node) === MODE_TTL ? this.#ttlMs(this.#nodes.rows.get(node, f.EXTRA) - 1) : 0;
  }

  /** Returns a znode's create mode without the sequential flag, or 0 for a persistent znode. */
  mode(node: number): number {
    const slot = this.#nodes.rows.get(node, f.EXTRA) - 1;
    return slot < 0 ? 0 : this.table.get(slot, x.MODE);
  }

  /**
   * Returns the parameters of a znode's mode: its owner's session id, or the two words of its TTL.
   */
  params(node: number): readonly [number, number] {
    const slot = this.#nodes.rows.get(node, f.EXTRA) - 1;
    return [this.table.get(slot, x.PARAM_A), this.table.get(slot, x.PARAM_B)];
  }

  /** Returns the ephemeral znode that uses this row of the extra table, if any. */
  ephemeralAt(slot: number): number | undefined {
    const { rows } = this.#nodes;
    // In an unused row of the side table, the NODE field links to the next unused row, and refers
    // to no znode.
    const node = this.table.get(slot, x.NODE);
    const isUsed = node < rows.end && this.#nodes.isLive(node) && rows.get(node, f.EXTRA) === slot + 1;
    return isUsed && this.table.get(slot, x.MODE) === MODE_EPHEMERAL ? node : undefined;
  }

  /**
   * Returns the session that owns a znode, if it is ephemeral. The znode must have a row in the
   * side table.
   */
  owner(node: number): SessionId | undefined {
    const slot = this.#nodes.rows.get(node, f.EXTRA) - 1;
    if (this.table.get(slot, x.MODE) !== MODE_EPHEMERAL) return undefined;
    return { epoch: this.table.get(slot, x.PARAM_A) >>> 0, counter: this.table.get(slot, x.PARAM_B) >>> 0 };
  }

  /** The number of znodes with a TTL. */
  get ttlCount(): number {
    return this.#ttl.count;
  }

  /**
   * Whether a TTL znode has no children and was not modified for its TTL, by the log's timestamps.
   */
  isExpired(node: number, nowMs: number): boolean {
    const slot = this.#nodes.rows.get(node, f.EXTRA) - 1;
    const isDue = nowMs - this.#mtimeMs(node) >= this.#ttlMs(slot);
    return isDue && this.#nodes.rows.get(node, f.CHILD_COUNT) === 0;
  }

  /** Returns up to `limit` of a session's ephemeral znodes, the most recently added first. */
  ephemerals(session: number, limit = Infinity): number[] {
    const nodes: number[] = [];
    for (
      let next = this.sessions.first(session);
      next !== 0 && nodes.length < limit;
      next = this.table.get(next - 1, x.NEXT)
    ) {
      nodes.push(this.table.get(next - 1, x.NODE));
    }
    return nodes;
  }

  /**
   * Returns up to `limit` emptied containers that can be removed: those that `isDue` accepts, given
   * the zxid that deleted their last child, and those that are running out of sequence numbers.
   */
  emptyContainers(limit: number, isDue: (pzxid: Zxid) => boolean): number[] {
    const { rows } = this.#nodes;
    const nodes: number[] = [];
    for (const node of this.#empty.nodes()) {
      const pzxid = { epoch: rows.get(node, f.PZXID_EPOCH) >>> 0, counter: rows.get(node, f.PZXID_COUNTER) >>> 0 };
      // Stop at the first container that is not due, because later ones became empty more recently.
      if (nodes.length === limit || !(this.#isLowOnSequenceNumbers(node) || isDue(pzxid))) break;
      nodes.push(node);
    }
    return nodes;
  }

  /**
   * Returns up to `limit` childless znodes whose TTL has expired. They stay listed until they are
   * removed.
   */
  expired({ nowMs, ageMs }: TtlClock, limit: number): number[] {
    const { rows } = this.#nodes;
    const nodes: number[] = [];
    const seen: number[] = [];
    for (let checks = 0; this.#ttl.topKey <= nowMs && nodes.length < limit && checks < TTL_CHECKS_MAX; checks++) {
      const slot = this.#ttl.top;
      const node = this.table.get(slot, x.NODE);
      this.#ttl.remove(slot);
      const mzxid = { epoch: rows.get(node, f.MZXID_EPOCH) >>> 0, counter: rows.get(node, f.MZXID_COUNTER) >>> 0 };
      const leftMs = this.#ttlMs(slot) - ageMs(mzxid, this.#mtimeMs(node));
      if (leftMs <= 0 && rows.get(node, f.CHILD_COUNT) === 0) {
        nodes.push(node);
        seen.push(slot);
      } else this.#ttl.add(slot, nowMs + (leftMs > 0 ? leftMs : TTL_RECHECK_MS));
    }
    for (const slot of seen) this.#ttl.add(slot, nowMs);
    return nodes;
  }
}

/**
 * A linked list of the containers whose last child was deleted, longest-empty first. After a
 * restore their order is arbitrary until each has been used again.
 */
class EmptyContainers {
  readonly #table: LifetimeTable;
  /** The ends of the list, as slot + 1 in the extra table, or 0 if the list is empty. */
  #first = 0;
  #last = 0;

  constructor(table: LifetimeTable) {
    this.#table = table;
  }

  has(slot: number): boolean {
    return this.#table.get(slot, x.PLACE) !== 0;
  }

  /** @param isUrgent - Puts the container at the front of the list instead of the end. */
  add(slot: number, isUrgent: boolean): void {
    if (isUrgent || this.#last === 0) {
      this.#first = this.#table.link(slot, this.#first);
      if (this.#last === 0) this.#last = this.#first;
    } else {
      this.#table.append(slot, this.#last);
      this.#last = slot + 1;
    }
    this.#table.set(slot, x.PLACE, 1);
  }

  remove(slot: number): void {
    if (this.#last === slot + 1) this.#last = this.#table.get(slot, x.PREVIOUS);
    this.#first = this.#table.unlink(slot, this.#first);
    this.#table.set(slot, x.PLACE, 0);
  }

  /** Iterates over the slots of the containers' znodes, in list order. */
  *nodes(): IterableIterator<number> {
    for (let next = this.#first; next !== 0; next = this.#table.get(next - 1, x.NEXT))
      yield this.#table.get(next - 1, x.NODE);
  }
}
