import { snapshotKeyOf, type SharedSnapshots } from './shared-snapshots.ts';
import type { Watcher } from './watcher.ts';

/**
 * More watches are admitted while fewer than this many are being reset, so that one watch on a
 * large subtree does not block the others.
 */
const SERVED_MIN = 64;

/** Callbacks from `SnapshotResets` to the watch hub. */
export interface ResetsEvents {
  /** A snapshot has been assigned to the watch. */
  onStarted(watcher: Watcher): void;
  /** The whole snapshot has been sent. The watch continues at `position` in the change history. */
  onDone(watcher: Watcher, position: number): void;
  /** The snapshot could not be built: it is too large, or the znodes change too quickly. */
  onFailed(watcher: Watcher, code: 'MESSAGE_TOO_LARGE' | 'THROTTLED'): void;
}

/**
 * Sends a snapshot of the watched znodes to watches that requested one, or whose next change was
 * evicted from the change history. Watches on the same znodes are served together.
 */
export class SnapshotResets {
  readonly #snapshots: SharedSnapshots;
  readonly #events: ResetsEvents;
  /** Watches that wait for a snapshot, grouped by the key of the snapshot that they need. */
  readonly #lost = new Map<string, Set<Watcher>>();
  /** Watches that have a snapshot assigned and whose clients are reading, in round-robin order. */
  readonly #served = new Set<Watcher>();
  /** True if the memory limit prevented another snapshot. Cleared by `retry`. */
  #isFull = false;

  constructor(snapshots: SharedSnapshots, events: ResetsEvents) {
    this.#snapshots = snapshots;
    this.#events = events;
  }

  get isIdle(): boolean {
    return this.#served.size === 0 && (this.#isFull || this.#lost.size === 0);
  }

  /** Schedules a watch that needs a snapshot, or resumes one whose client is reading again. */
  add(watcher: Watcher): void {
    if (watcher.state === 'resetting') {
      this.#served.add(watcher);
      return;
    }
    const key = snapshotKeyOf(watcher);
    const same = this.#lost.get(key);
    if (same === undefined) this.#lost.set(key, new Set([watcher]));
    else same.add(watcher);
  }

  /** Stops serving a watch and releases its snapshot, for example because the watch was closed. */
  remove(watcher: Watcher): void {
    this.#served.delete(watcher);
    this.#snapshots.release(watcher);
  }

  /** Lets `work` try again to create snapshots, since memory may have been freed. */
  retry(): void {
    this.#isFull = false;
  }

  /**
   * Builds and sends snapshots until no watch can make progress, or until about `untilMs` on the
   * `performance.now()` clock.
   */
  work(untilMs: number): void {
    do {
      if (this.#served.size < SERVED_MIN && !this.#isFull) this.#assignNext();
      const [watcher] = this.#served;
      if (watcher === undefined) return;
      // Round robin: move the watch to the end of the set if it has more to do.
      this.#served.delete(watcher);
      if (this.#serve(watcher, untilMs)) this.#served.add(watcher);
    } while (performance.now() <= untilMs);
  }

  /** Assigns one shared snapshot to the next group of waiting watches. */
  #assignNext(): void {
    const [next] = this.#lost;
    if (next === undefined) return;
    const [key, watchers] = next;
    for (const watcher of watchers) {
      // A watch whose client is not reading is skipped. It is added again when the client reads.
      if (watcher.state !== 'lost' || !watcher.sink.writable) continue;
      if (!this.#snapshots.assign(watcher)) {
        this.#isFull = true;
        return;
      }
      watcher.state = 'resetting';
      this.#served.add(watcher);
      this.#events.onStarted(watcher);
    }
    this.#lost.delete(key);
  }

  /** Builds or sends part of the watch's snapshot. Returns true if it should be scheduled again. */
  #serve(watcher: Watcher, untilMs: number): boolean {
    // The watch's snapshot was dropped to free memory, so the watch must wait for a new one.
    if (watcher.state === 'lost') this.add(watcher);
    if (watcher.state !== 'resetting') return false;
    const shared = watcher.snapshot!;
    const state = this.#snapshots.gather(shared, untilMs);
    if (state === 'gathering') return true;
    if (state !== 'ready') {
      this.#events.onFailed(watcher, state === 'tooLarge' ? 'MESSAGE_TOO_LARGE' : 'THROTTLED');
      return false;
    }
    while (watcher.sink.writable) {
      const piece = this.#snapshots.nextPiece(watcher);
      watcher.sink.snapshot(watcher, piece);
      if (piece.last) {
        const { position } = shared.snapshot;
        this.#snapshots.release(watcher);
        this.#events.onDone(watcher, position);
        return false;
      }
      if (performance.now() > untilMs) return true;
    }
    return false;
  }
}
