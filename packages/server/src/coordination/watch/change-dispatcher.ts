import { compareZxid } from '@zkl/consensus';
import { ChangeView } from '@zkl/state-machine';
import { startOfZxid, type ChangeSource } from './change-source.js';
import type { HistoryScan } from './history-index.js';
import { PathIndex } from './path-index.js';
import { SharedEvents } from './shared-events.js';
import type { Watcher } from './watcher.js';

/** How many changes are dispatched between checks of the time budget. */
const STEP = 256;

/** Callbacks from a `ChangeDispatcher` to its owner. */
export interface ChangeDispatcherEvents {
  /** Called for each batch of events sent to a watch, with the number of changes in it. */
  onDelivered(changes: number): void;
  /**
   * The watch was removed from the index because its client is not reading. It has received all
   * changes before `position`.
   */
  onFull(watcher: Watcher, position: number): void;
}

/**
 * Reads the change history in order and delivers each change to the matching watches in `index`.
 * Each change is read once and matched by path, so the cost depends on the number of changes and
 * events, not on the number of watches.
 */
export class ChangeDispatcher {
  readonly index = new PathIndex<Watcher>();
  /**
   * All changes before this position have been delivered. It never points into the middle of a
   * zxid.
   */
  position: number;
  readonly #source: ChangeSource;
  readonly #events: ChangeDispatcherEvents;
  readonly #shared: SharedEvents;
  readonly #view = new ChangeView();
  readonly #hit: Watcher[] = [];
  #at = 0;

  constructor(source: ChangeSource, events: ChangeDispatcherEvents) {
    this.#source = source;
    this.#events = events;
    this.#shared = new SharedEvents(source);
    this.position = source.end;
  }

  /**
   * Delivers the changes up to position `end`, which must be a boundary between zxids. Stops early
   * if no watch is left, or after `untilMs` on the `performance.now()` clock. With a `scan`, it
   * reads only the changes that the scan returns.
   */
  dispatchTo(end: number, untilMs = Infinity, scan?: HistoryScan): void {
    const view = this.#view;
    let [epoch, counter] = [0, 0];
    let lookedAt = this.position;
    for (let next = this.position; next < end; next = this.#at + 1) {
      this.#at = scan === undefined ? next : scan(next);
      if (this.#at === end) break;
      this.#source.read(this.#at, view);
      if (view.counter !== counter || view.epoch !== epoch) {
        this.#dispatch(epoch, counter);
        this.position = this.#at === next ? next : startOfZxid(this.#source, view);
        if (this.index.size === 0) return;
        if (this.position - lookedAt >= STEP) {
          if (performance.now() > untilMs) return;
          lookedAt = this.position;
        }
        ({ epoch, counter } = view);
      }
      this.index.match(view.type, view.path, this.#onHit);
    }
    this.#dispatch(epoch, counter);
    this.position = end;
  }

  readonly #onHit = (watcher: Watcher): void => {
    if (watcher.hit === -1) {
      watcher.hit = this.#at;
      this.#hit.push(watcher);
    } else (watcher.moreHits ??= []).push(this.#at);
  };

  /** Sends each matched watch its events for the zxid that starts at `position`, as one batch. */
  #dispatch(epoch: number, counter: number): void {
    if (this.#hit.length === 0) return;
    const zxid = { epoch, counter };
    this.#shared.begin(this.position, zxid);
    for (const watcher of this.#hit) {
      const { hit, moreHits = [] } = watcher;
      watcher.hit = -1;
      watcher.moreHits = undefined;
      if (!watcher.sink.writable) {
        this.index.delete(watcher);
        this.#events.onFull(watcher, this.position);
      } else if (compareZxid(zxid, watcher.after) > 0) {
        this.#events.onDelivered(1 + moreHits.length);
        watcher.sink.events(watcher, this.#shared.batch(hit, moreHits, watcher.flags));
      }
    }
    this.#hit.length = 0;
  }
}
