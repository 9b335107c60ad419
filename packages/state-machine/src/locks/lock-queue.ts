import { compareZxids, type SessionId, type Zxid } from '@zkl/wire';
import type { LockKind, LockMode } from './lock-kinds.ts';

/** The ephemeral znode of one holder or waiter. */
export interface LockEntry {
  readonly path: string;
  readonly kind: LockKind;
  readonly mode: LockMode;
  readonly session: SessionId;
  readonly czxid: Zxid;
  readonly ctimeMs: number;
  /** The sequence number at the end of the name; 0 for a permit, since permits have no order. */
  readonly sequence: number;
}

/** The lock entries under one parent znode. */
export class LockQueue {
  /** The parent's path with a trailing slash, so that the keys of a subtree sort together. */
  readonly key: string;
  readonly entries = new Map<string, LockEntry>();
  readonly #counts = new Map<LockKind, number>();
  #sorted: LockEntry[] | undefined;
  #isShuffled = false;
  #lastSequence = 0;

  constructor(key: string) {
    this.key = key;
  }

  get path(): string {
    return this.key.slice(0, -1) || '/';
  }

  /** The entries in queue order. */
  get sorted(): readonly LockEntry[] {
    if (this.#sorted !== undefined) return this.#sorted;
    const sorted = [...this.entries.values()].sort((a, b) => a.sequence - b.sequence || compareZxids(a.czxid, b.czxid));
    // New entries go to the end. With the map in order too, the next sort is a single pass.
    if (this.#isShuffled) {
      this.entries.clear();
      for (const entry of sorted) this.entries.set(entry.path, entry);
      this.#isShuffled = false;
    }
    return (this.#sorted = sorted);
  }

  /** How many entries at the front of the queue hold the lock. The others are waiting. */
  get holderCount(): number {
    if (this.entries.size === 1) return 1;
    const { mode, sequence } = this.sorted[0]!;
    // Curator gives the read lock of a writer the sequence number of its write lock.
    const waiter = this.sorted.findIndex(
      (entry) => entry.sequence !== sequence && (mode !== 'read' || entry.mode !== 'read'),
    );
    return waiter < 0 ? this.entries.size : waiter;
  }

  get hasPermits(): boolean {
    return this.entries.values().next().value?.mode === 'permit';
  }

  get kinds(): LockKind[] {
    return [...this.#counts].flatMap(([kind, count]) => (count > 0 ? kind : []));
  }

  add(entry: LockEntry): void {
    this.delete(entry.path);
    this.#counts.set(entry.kind, (this.#counts.get(entry.kind) ?? 0) + 1);
    this.#isShuffled ||= entry.sequence < this.#lastSequence;
    this.#lastSequence = Math.max(this.#lastSequence, entry.sequence);
    this.entries.set(entry.path, entry);
    this.#sorted = undefined;
  }

  delete(path: string): void {
    const entry = this.entries.get(path);
    if (entry === undefined) return;
    this.entries.delete(path);
    this.#counts.set(entry.kind, this.#counts.get(entry.kind)! - 1);
    this.#sorted = undefined;
  }
}
