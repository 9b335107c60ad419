import type { Quota } from '@zkl/wire';
import { WordHasher } from './hash.ts';
import * as f from './node-fields.ts';
import type { NodeTable } from './node-table.ts';

const QUOTA_TAG = 104;

/** A quota and the usage of its subtree, including the subtree's root. */
interface Entry {
  readonly quota: Quota;
  count: number;
  bytes: number;
}

/**
 * The quotas, keyed by znode slot, up to `limits.quotasMax`. While any quota exists, each write
 * updates the usage in O(depth). Usage is derived from the tree, so it is in neither digests nor
 * snapshots.
 */
export class QuotaTable {
  /** The sum of the hashes of all quotas, which is their part of the state's hash (its digest). */
  digestA = 0;
  digestB = 0;
  readonly #nodes: NodeTable;
  readonly #entries = new Map<number, Entry>();
  readonly #words = new Int32Array(12);
  readonly #hasher = new WordHasher();

  constructor(nodes: NodeTable) {
    this.#nodes = nodes;
  }

  get count(): number {
    return this.#entries.size;
  }

  get(node: number): Entry | undefined {
    return this.#entries.get(node);
  }

  /**
   * Sets or removes a znode's quota. A new quota starts with zero usage, until `fill` is called.
   */
  set(node: number, quota: Quota | undefined): void {
    const old = this.#entries.get(node);
    if ((old ?? quota) !== undefined) this.#nodes.unrecordedChanges += 1;
    if (old !== undefined) this.#digest(node, old.quota, -1);
    if (quota === undefined) {
      this.#entries.delete(node);
      return;
    }
    this.#entries.set(node, { quota, count: old?.count ?? 0, bytes: old?.bytes ?? 0 });
    this.#digest(node, quota, 1);
  }

  /** Sets the initial usage of a new quota's subtree. */
  fill(node: number, count: number, bytes: number): void {
    const entry = this.#entries.get(node);
    if (entry === undefined) return;
    entry.count = count;
    entry.bytes = bytes;
  }

  /** Adds znodes and bytes to the usage of every quota on this znode and on its ancestors. */
  charge(from: number, count: number, bytes: number): void {
    for (let node = from; ; node = this.#nodes.rows.get(node, f.PARENT)) {
      const entry = this.#entries.get(node);
      if (entry !== undefined) {
        entry.count += count;
        entry.bytes += bytes;
      }
      if (node === f.ROOT_SLOT) return;
    }
  }

  /**
   * Whether adding these znodes and bytes would exceed a hard limit on this znode or an ancestor.
   */
  exceeds(from: number, count: number, bytes: number): boolean {
    if (this.#entries.size === 0) return false;
    for (let node = from; ; node = this.#nodes.rows.get(node, f.PARENT)) {
      const entry = this.#entries.get(node);
      if (entry !== undefined) {
        const { countHard = Infinity, bytesHard = Infinity } = entry.quota;
        if (count > 0 && entry.count + count > countHard) return true;
        if (bytes > 0 && entry.bytes + bytes > bytesHard) return true;
      }
      if (node === f.ROOT_SLOT) return false;
    }
  }

  /** The nodes that have a quota, each with its quota and usage. */
  entries(): IterableIterator<readonly [number, Readonly<Entry>]> {
    return this.#entries.entries();
  }

  /** Recomputes the usage of all quotas after a restore. */
  recount(isLive: (slot: number) => boolean, end: number): void {
    if (this.#entries.size === 0) return;
    for (let slot = 0; slot < end; slot++) {
      if (isLive(slot)) this.charge(slot, 1, Math.max(0, this.#nodes.rows.get(slot, f.DATA_LENGTH)));
    }
  }

  #digest(node: number, quota: Quota, sign: 1 | -1): void {
    const { rows } = this.#nodes;
    [quota.countSoft, quota.countHard, quota.bytesSoft, quota.bytesHard].forEach((bound, i) => {
      this.#words[3 * i] = bound === undefined ? 0 : 1;
      this.#words[3 * i + 1] = f.lowWord(bound ?? 0);
      this.#words[3 * i + 2] = f.highWord(bound ?? 0);
    });
    this.#hasher.hash(this.#words, 0, 12, QUOTA_TAG, rows.get(node, f.PATH_A), rows.get(node, f.PATH_B));
    this.digestA = (this.digestA + sign * this.#hasher.a) | 0;
    this.digestB = (this.digestB + sign * this.#hasher.b) | 0;
  }
}
