import { MODE_CONTAINER, MODE_EPHEMERAL, MODE_TTL, type SessionId, type Zxid } from '@zkl/wire';
import { assert } from '../assert.js';
import { EmptyContainers } from './empty-containers.js';
import * as x from './extra-table.js';
import { ExtraTable } from './extra-table.js';
import * as f from './node-fields.js';
import type { NodeTable } from './node-table.js';
import { SessionTable } from './session-table.js';
import { NO_SLOT } from './slot-index.js';
import type { TtlClock } from '../reads.js';
import { TtlHeap } from './ttl-heap.js';

/** A node that waits with children above it is looked at again after this long. */
const TTL_RECHECK_MS = 1_000;
/**
 * Nodes that one search looks at, at most: after a restore nothing is known of their ages, and all
 * are looked at once.
 */
const TTL_LOOKS_MAX = 20_000;

/**
 * What nodes are beyond plain ones, and who is interested: sessions know their ephemerals, empty containers and TTL nodes that may be
 * over are found without a search. Lists and heap follow from the rest of the state; they are in no digest and no snapshot.
 */
export class NodeExtras {
  /** The owner's steady clock: says when a TTL node is worth a look, and decides nothing. */
  nowMs = 0;
  readonly table = new ExtraTable();
  readonly sessions = new SessionTable();
  readonly #nodes: NodeTable;
  readonly #ttl: TtlHeap;
  readonly #empty: EmptyContainers;

  constructor(nodes: NodeTable) {
    this.#nodes = nodes;
    this.#ttl = new TtlHeap(this.table);
    this.#empty = new EmptyContainers(this.table);
  }

  /** Makes a plain node more: its row is complete, and its path's hash is known. An owner is an open session. */
  endow(node: number, mode: number, a: number, b: number): void {
    const { rows } = this.#nodes;
    const slot = this.table.add(node, mode, a, b);
    rows.set(node, f.EXTRA, slot + 1);
    this.table.digest(slot, rows.get(node, f.PATH_A), rows.get(node, f.PATH_B), 1);
    if (mode === MODE_EPHEMERAL) this.#own(slot);
    if (mode === MODE_TTL) this.#ttl.add(slot, this.nowMs + this.#ttlMs(slot));
    if (mode === MODE_CONTAINER) this.onFamily(node);
  }

  /** Takes it back, before the node is removed. */
  strip(node: number): void {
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

  /** The children of a node that has an extra row have changed. */
  onFamily(node: number): void {
    const { rows } = this.#nodes;
    const slot = rows.get(node, f.EXTRA) - 1;
    if (this.table.get(slot, x.MODE) !== MODE_CONTAINER) return;
    const isListed = this.#empty.has(slot);
    if (isListed === this.isEmptied(node)) return;
    if (isListed) this.#empty.remove(slot);
    else this.#empty.add(slot, this.#isWornOut(node));
  }

  /**
   * Whether half of the numbers for sequential children are used up. After the last one they begin
   * anew, and then a queue would not be in its order.
   */
  #isWornOut(node: number): boolean {
    return this.#nodes.rows.get(node, f.CREATES) < 0;
  }

  /** Whether a node had children and has none. */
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

  /** The TTL of a node; 0 if it has none. */
  ttlMsOf(node: number): number {
    return this.mode(node) === MODE_TTL ? this.#ttlMs(this.#nodes.rows.get(node, f.EXTRA) - 1) : 0;
  }

  /** The mode of a node, without its being sequential; 0 for a plain one. */
  mode(node: number): number {
    const slot = this.#nodes.rows.get(node, f.EXTRA) - 1;
    return slot < 0 ? 0 : this.table.get(slot, x.MODE);
  }

  /** What stands beside the mode: see PARAM_A. */
  params(node: number): readonly [number, number] {
    const slot = this.#nodes.rows.get(node, f.EXTRA) - 1;
    return [this.table.get(slot, x.PARAM_A), this.table.get(slot, x.PARAM_B)];
  }

  /** The ephemeral node that has this row of the extra table, if there is one. */
  ephemeralAt(slot: number): number | undefined {
    const { rows } = this.#nodes;
    // In a free row, NODE is the link to the next free row.
    const node = this.table.get(slot, x.NODE);
    const isUsed = node < rows.end && this.#nodes.isLive(node) && rows.get(node, f.EXTRA) === slot + 1;
    return isUsed && this.table.get(slot, x.MODE) === MODE_EPHEMERAL ? node : undefined;
  }

  /** The owner of an ephemeral; there is an extra row. */
  owner(node: number): SessionId | undefined {
    const slot = this.#nodes.rows.get(node, f.EXTRA) - 1;
    if (this.table.get(slot, x.MODE) !== MODE_EPHEMERAL) return undefined;
    return { epoch: this.table.get(slot, x.PARAM_A) >>> 0, counter: this.table.get(slot, x.PARAM_B) >>> 0 };
  }

  /** Nodes with a TTL. */
  get ttlCount(): number {
    return this.#ttl.count;
  }

  /**
   * Whether a TTL node has no children and was not modified for its TTL, by the time of the log.
   */
  isOver(node: number, nowMs: number): boolean {
    const slot = this.#nodes.rows.get(node, f.EXTRA) - 1;
    const isDue = nowMs - this.#mtimeMs(node) >= this.#ttlMs(slot);
    return isDue && this.#nodes.rows.get(node, f.CHILD_COUNT) === 0;
  }

  /** The nodes that a session owns, the last made first; at most `limit`. */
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
   * Up to `limit` containers that had children and have none, and may go: those that `isDue` says
   * are empty for long enough, by the write that removed the last child, and those without numbers.
   */
  emptyContainers(limit: number, isDue: (pzxid: Zxid) => boolean): number[] {
    const { rows } = this.#nodes;
    const nodes: number[] = [];
    for (const node of this.#empty.nodes()) {
      const pzxid = { epoch: rows.get(node, f.PZXID_EPOCH) >>> 0, counter: rows.get(node, f.PZXID_COUNTER) >>> 0 };
      // Those behind it are younger.
      if (nodes.length === limit || !(this.#isWornOut(node) || isDue(pzxid))) break;
      nodes.push(node);
    }
    return nodes;
  }

  /**
   * Up to `limit` TTL nodes without children whose age is their TTL. They stay where they are,
   * until they are removed.
   */
  over({ nowMs, ageMs }: TtlClock, limit: number): number[] {
    const { rows } = this.#nodes;
    const nodes: number[] = [];
    const seen: number[] = [];
    for (let looks = 0; this.#ttl.topKey <= nowMs && nodes.length < limit && looks < TTL_LOOKS_MAX; looks++) {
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
