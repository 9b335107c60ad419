import { compareZxid } from '@zkl/consensus';
import { ChangeView } from '@zkl/state-machine';
import type { ChangeSource } from './change-source.js';
import { PathIndex } from './path-index.js';
import { SharedEvents } from './shared-events.js';
import type { Watcher } from './watcher.js';

/** Changes that are looked at before the clock is. */
const STEP = 256;

/** Whom a teller tells how its watches fare. */
export interface ChangeDispatcherEvents {
  /** A watch was told of so many changes. */
  onTold(watcher: Watcher, changes: number): void;
  /** The client of a watch does not read: it is told no more, and was told everything before this position. */
  onFull(watcher: Watcher, position: number): void;
}

/**
 * Tells the watches of an index what was changed, in order, from a position in the history on. Each change is read once, however many watches there are, and those
 * that it concerns are found by its path: the cost is that of the changes, and of the events.
 */
export class ChangeDispatcher {
  readonly index = new PathIndex<Watcher>();
  /** Everything before it was told to those in the index. Always between two zxids. */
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

  /** Goes on to `end`, which lies between two zxids; ends early when nobody is left, or after `untilMs` on the clock of `performance.now()`. */
  tellTo(end: number, untilMs = Infinity): void {
    const view = this.#view;
    let [epoch, counter] = [0, 0];
    let lookedAt = this.position;
    for (this.#at = this.position; this.#at < end; this.#at += 1) {
      this.#source.read(this.#at, view);
      if (view.counter !== counter || view.epoch !== epoch) {
        this.#tell(epoch, counter);
        this.position = this.#at;
        if (this.index.size === 0) return;
        if (this.#at - lookedAt >= STEP) {
          if (performance.now() > untilMs) return;
          lookedAt = this.#at;
        }
        ({ epoch, counter } = view);
      }
      this.index.match(view.type, view.path, this.#onHit);
    }
    this.#tell(epoch, counter);
    this.position = end;
  }

  readonly #onHit = (watcher: Watcher): void => {
    if (watcher.hit === -1) {
      watcher.hit = this.#at;
      this.#hit.push(watcher);
    } else (watcher.moreHits ??= []).push(this.#at);
  };

  /** All that the zxid at `position` changed, to all whom it concerns. */
  #tell(epoch: number, counter: number): void {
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
        this.#events.onTold(watcher, 1 + moreHits.length);
        watcher.sink.events(watcher, this.#shared.batch(hit, moreHits, watcher.flags));
      }
    }
    this.#hit.length = 0;
  }
}
