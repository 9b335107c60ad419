import type { ChangeSource } from './change-source.ts';
import { ScopeSnapshot, weigh, type GatheringState, type SnapshotState } from './scope-snapshot.ts';
import type { SharedSnapshot, SnapshotPiece, Watcher } from './watcher.ts';

/** Memory limits for the snapshots sent to watches, in bytes. */
export interface SnapshotLimits {
  /** Size limit of one snapshot. A watch that needs a larger snapshot fails. */
  readonly snapshotBytesMax: number;
  /** Limit on the total size of all snapshots that are being built or sent. */
  readonly snapshotsBytesMax: number;
  /** Approximate size of the parts in which a snapshot is sent. Default: 256 KiB. */
  readonly pieceBytes?: number | undefined;
}

const PIECE_BYTES = 256 * 1024;

/**
 * Builds snapshots for watches and splits them into parts. Watches on the same znodes share a
 * snapshot, so resetting a thousand of them walks the tree once. Slow clients cannot block others:
 * when memory is needed, snapshots that no client is reading are dropped, and their watches start
 * over with a new one later.
 */
export class SharedSnapshots {
  readonly #source: ChangeSource;
  readonly #tree: SnapshotState;
  readonly #limits: SnapshotLimits;
  readonly #all = new Set<SharedSnapshot>();
  /** The newest snapshot for each snapshot key, which further watches may be able to share. */
  readonly #open = new Map<string, SharedSnapshot>();
  #bytes = 0;

  constructor(source: ChangeSource, tree: SnapshotState, limits: SnapshotLimits) {
    this.#source = source;
    this.#tree = tree;
    this.#limits = limits;
  }

  /** Memory used by the snapshots that are being built or sent, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Assigns a new or shared snapshot to the watch. Returns false if there is no memory for one. */
  assign(watcher: Watcher): boolean {
    const key = snapshotKeyOf(watcher);
    let shared = this.#open.get(key);
    // Do not share a finished snapshot that is outdated: this client may have seen newer state.
    if (shared?.snapshot.state === 'ready' && shared.snapshot.position < this.#source.end) shared = undefined;
    if (shared === undefined) {
      if (this.#bytes >= this.#limits.snapshotsBytesMax && !this.#freeMemory()) return false;
      const snapshot = new ScopeSnapshot(watcher.spec, this.#source, this.#tree, this.#limits.snapshotBytesMax);
      shared = { key, snapshot, watchers: new Set() };
      this.#bytes += snapshot.bytes;
      this.#all.add(shared);
      this.#open.set(key, shared);
    }
    shared.watchers.add(watcher);
    watcher.snapshot = shared;
    watcher.entriesSent = 0;
    return true;
  }

  /** Detaches the watch from its snapshot, and frees the snapshot if no other watch uses it. */
  release(watcher: Watcher): void {
    const shared = watcher.snapshot;
    watcher.snapshot = undefined;
    if (shared === undefined) return;
    shared.watchers.delete(watcher);
    if (shared.watchers.size === 0) this.#drop(shared);
  }

  /** Continues building a snapshot until about `untilMs` on the `performance.now()` clock. */
  gather({ snapshot }: SharedSnapshot, untilMs: number): GatheringState {
    const before = snapshot.bytes;
    snapshot.gather(untilMs);
    this.#bytes += snapshot.bytes - before;
    return snapshot.state;
  }

  /** Returns the next part to send to a watch whose snapshot is ready. */
  nextPiece(watcher: Watcher): SnapshotPiece {
    const { snapshot } = watcher.snapshot!;
    const { pieceBytes = PIECE_BYTES } = this.#limits;
    const from = watcher.entriesSent;
    let to = from;
    for (let bytes = 0; to < snapshot.entries.length && bytes < pieceBytes; to += 1) {
      bytes += weigh(snapshot.entries[to]!);
    }
    watcher.entriesSent = Math.max(1, to);
    return {
      reason: watcher.reason,
      zxid: snapshot.zxid,
      entries: snapshot.entries.slice(from, to),
      first: from === 0,
      last: to === snapshot.entries.length,
    };
  }

  /**
   * Frees the snapshots that no client is reading, and returns their watches to the `lost` state.
   * Returns true if there is then memory for another snapshot.
   */
  #freeMemory(): boolean {
    for (const shared of this.#all) {
      if ([...shared.watchers].some(({ sink }) => sink.writable)) continue;
      this.#drop(shared);
      for (const watcher of shared.watchers) {
        watcher.snapshot = undefined;
        watcher.entriesSent = 0;
        watcher.state = 'lost';
      }
    }
    return this.#bytes < this.#limits.snapshotsBytesMax;
  }

  #drop(shared: SharedSnapshot): void {
    this.#all.delete(shared);
    if (this.#open.get(shared.key) === shared) this.#open.delete(shared.key);
    this.#bytes -= shared.snapshot.bytes;
  }
}

/** Returns a key that is equal for watches that can share a snapshot. */
export function snapshotKeyOf({ spec }: Watcher): string {
  return `${spec.reportGaps === true ? 'gap' : spec.scope} ${spec.withData ? 1 : 0} ${spec.path}`;
}
