import type { ChangeSource } from './change-source.js';
import { ScopeSnapshot, weigh, type GatheringState, type SnapshotState } from './scope-snapshot.js';
import type { SharedSnapshot, SnapshotPiece, Watcher } from './watcher.js';

/** Bounds of snapshots for watchers, in bytes of memory. */
export interface SnapshotLimits {
  /** One snapshot. A watch whose scope is larger fails. */
  readonly snapshotBytesMax: number;
  /** All that are made or given at the same time. */
  readonly snapshotsBytesMax: number;
  /** A piece of one, about. Default: 256 KiB. */
  readonly pieceBytes?: number | undefined;
}

const PIECE_BYTES = 256 * 1024;

/**
 * Makes snapshots for watchers and gives them out in pieces. Watchers of the same scope share one: a thousand that are reset together cost one walk. Those
 * who do not read are not held against the others: when room is wanted, their snapshot is dropped, and they get a new one from the beginning once they read.
 */
export class SharedSnapshots {
  readonly #source: ChangeSource;
  readonly #tree: SnapshotState;
  readonly #limits: SnapshotLimits;
  readonly #all = new Set<SharedSnapshot>();
  /** Those that one more may be given, by what they show. */
  readonly #open = new Map<string, SharedSnapshot>();
  #bytes = 0;

  constructor(source: ChangeSource, tree: SnapshotState, limits: SnapshotLimits) {
    this.#source = source;
    this.#tree = tree;
    this.#limits = limits;
  }

  /** Bytes of the snapshots that are made or given. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Gives a watcher its snapshot, a new one or one that others are being given. False while there is no room. */
  assign(watcher: Watcher): boolean {
    const key = snapshotKeyOf(watcher);
    let shared = this.#open.get(key);
    // One that is ready and not new any more is for nobody else: nobody is to be shown what is older than what it has seen.
    if (shared?.snapshot.state === 'ready' && shared.snapshot.position < this.#source.end) shared = undefined;
    if (shared === undefined) {
      if (this.#bytes >= this.#limits.snapshotsBytesMax && !this.#makeRoom()) return false;
      const snapshot = new ScopeSnapshot(watcher.spec, this.#source, this.#tree, this.#limits.snapshotBytesMax);
      shared = { key, snapshot, watchers: new Set() };
      this.#bytes += snapshot.bytes;
      this.#all.add(shared);
      this.#open.set(key, shared);
    }
    shared.watchers.add(watcher);
    watcher.snapshot = shared;
    watcher.given = 0;
    return true;
  }

  /** The watcher needs its snapshot no more. */
  release(watcher: Watcher): void {
    const shared = watcher.snapshot;
    watcher.snapshot = undefined;
    if (shared === undefined) return;
    shared.watchers.delete(watcher);
    if (shared.watchers.size === 0) this.#drop(shared);
  }

  /** Works on a snapshot until about `untilMs` on the clock of `performance.now()`. */
  gather({ snapshot }: SharedSnapshot, untilMs: number): GatheringState {
    const before = snapshot.bytes;
    snapshot.gather(untilMs);
    this.#bytes += snapshot.bytes - before;
    return snapshot.state;
  }

  /** The next piece for a watcher whose snapshot is ready. */
  nextPiece(watcher: Watcher): SnapshotPiece {
    const { snapshot } = watcher.snapshot!;
    const { pieceBytes = PIECE_BYTES } = this.#limits;
    const from = watcher.given;
    let to = from;
    for (let bytes = 0; to < snapshot.entries.length && bytes < pieceBytes; to += 1) {
      bytes += weigh(snapshot.entries[to]!);
    }
    watcher.given = Math.max(1, to);
    return {
      reason: watcher.reason,
      zxid: snapshot.zxid,
      entries: snapshot.entries.slice(from, to),
      first: from === 0,
      last: to === snapshot.entries.length,
    };
  }

  /** Drops the snapshots that nobody reads. Their watchers are `lost` again. */
  #makeRoom(): boolean {
    for (const shared of this.#all) {
      if ([...shared.watchers].some(({ sink }) => sink.writable)) continue;
      this.#drop(shared);
      for (const watcher of shared.watchers) {
        watcher.snapshot = undefined;
        watcher.given = 0;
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

/** Watchers of which this is the same may share a snapshot. */
export function snapshotKeyOf({ spec }: Watcher): string {
  return `${spec.scope} ${spec.withData ? 1 : 0} ${spec.path}`;
}
