import { snapshotKeyOf, type SharedSnapshots } from './shared-snapshots.js';
import type { Watcher } from './watcher.js';

/** While fewer are served, others come to their turn beside them: one that looks at a great deal does not keep them waiting. */
const SERVED_MIN = 64;

/** Whom the resets tell of their watches. */
export interface ResetsEvents {
  /** A watch is being given a snapshot. */
  onBegun(watcher: Watcher): void;
  /** It was given a piece. */
  onGiven(watcher: Watcher): void;
  /** It was given all of it: what follows begins at this position. */
  onDone(watcher: Watcher, position: number): void;
  /** There will be none. */
  onFailed(watcher: Watcher, code: 'MESSAGE_TOO_LARGE' | 'THROTTLED'): void;
}

/** Gives the state as it is to watches whose next change is not kept any more, or that asked for it. Those that look at the same are served together. */
export class Resets {
  readonly #snapshots: SharedSnapshots;
  readonly #events: ResetsEvents;
  /** Those without a snapshot, by what it would show. */
  readonly #lost = new Map<string, Set<Watcher>>();
  /** Those that have one, and whose clients read. */
  readonly #served = new Set<Watcher>();
  /** There was no room for another snapshot: `retry` looks again. */
  #isFull = false;

  constructor(snapshots: SharedSnapshots, events: ResetsEvents) {
    this.#snapshots = snapshots;
    this.#events = events;
  }

  get isIdle(): boolean {
    return this.#served.size === 0 && (this.#isFull || this.#lost.size === 0);
  }

  /** Takes a watch that is lost, or was being given a snapshot, and whose client reads. */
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

  /** The watch has ended, or its snapshot is of no use any more. */
  remove(watcher: Watcher): void {
    this.#served.delete(watcher);
    this.#snapshots.release(watcher);
  }

  /** There may be room again. */
  retry(): void {
    this.#isFull = false;
  }

  /** Goes on until nobody is left who can be served, or about until `untilMs` on the clock of `performance.now()`. */
  work(untilMs: number): void {
    do {
      if (this.#served.size < SERVED_MIN && !this.#isFull) this.#assignNext();
      const [watcher] = this.#served;
      if (watcher === undefined) return;
      // To the end of the line.
      this.#served.delete(watcher);
      if (this.#serve(watcher, untilMs)) this.#served.add(watcher);
    } while (performance.now() <= untilMs);
  }

  /** Gives all of the next ones who want the same the same snapshot. */
  #assignNext(): void {
    const [next] = this.#lost;
    if (next === undefined) return;
    const [key, watchers] = next;
    for (const watcher of watchers) {
      // Whose client does not read at present comes again when it does.
      if (watcher.state !== 'lost' || !watcher.sink.writable) continue;
      if (!this.#snapshots.assign(watcher)) {
        this.#isFull = true;
        return;
      }
      watcher.state = 'resetting';
      this.#served.add(watcher);
      this.#events.onBegun(watcher);
    }
    this.#lost.delete(key);
  }

  /** True when it wants another turn. */
  #serve(watcher: Watcher, untilMs: number): boolean {
    // Its snapshot was dropped meanwhile.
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
      this.#events.onGiven(watcher);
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
