import type { ChangeSource } from './change-source.js';
import { ChangeDispatcher, type ChangeDispatcherEvents } from './change-dispatcher.js';
import type { Watcher } from './watcher.js';

/** Watches that go over to the present before the clock is looked at. */
const STEP = 64;

/** Whom a catch-up tells of its watches. */
export interface CatchUpEvents extends Pick<ChangeDispatcherEvents, 'onTold'> {
  /** A watch was told everything up to the end of the history, and is the events's from now on. */
  onCaughtUp(watcher: Watcher): void;
  /** What a watch should be told next is not kept any more. */
  onGone(watcher: Watcher): void;
}

/**
 * Brings watches that are behind to the end of the history, all in one round: it begins where the first of them is, and the others join when it has come to where they are. So a round reads
 * each change once, whether one watch is behind or a hundred thousand. Who comes while a round is under way waits for the next one; whose client does not read leaves it.
 */
export class CatchUp {
  readonly #source: ChangeSource;
  readonly #events: CatchUpEvents;
  readonly #teller: ChangeDispatcher;
  /** Those that are told. */
  readonly #joined = new Set<Watcher>();
  /** Those of this round that it has not come to, the next one last. */
  #ahead: Watcher[] = [];
  #nextRound: Watcher[] = [];

  constructor(source: ChangeSource, events: CatchUpEvents) {
    this.#source = source;
    this.#events = events;
    this.#teller = new ChangeDispatcher(source, {
      onTold: (watcher, changes) => events.onTold(watcher, changes),
      onFull: (watcher, position) => {
        this.#leave(watcher);
        watcher.cursor = position;
      },
    });
  }

  get isIdle(): boolean {
    return this.#joined.size === 0 && this.#ahead.length === 0 && this.#nextRound.length === 0;
  }

  /** Takes a watch that is behind, if it has not got it. */
  add(watcher: Watcher): void {
    if (watcher.isCatchingUp) return;
    watcher.isCatchingUp = true;
    this.#nextRound.push(watcher);
  }

  /** The watch has ended. Those that have not joined are left out when their turn comes. */
  remove(watcher: Watcher): void {
    if (this.#joined.has(watcher)) this.#leave(watcher);
  }

  /** Goes on until all are through, or about until `untilMs` on the clock of `performance.now()`. Not before all that was applied was told to those who are up to date. */
  work(untilMs: number): void {
    const teller = this.#teller;
    do {
      if (this.#joined.size === 0 && !this.#begin()) return;
      if (teller.position < this.#source.first) this.#loseJoined();
      this.#join();
      if (this.#joined.size === 0) continue;
      const end = this.#ahead.at(-1)?.cursor ?? this.#source.end;
      if (teller.position < end) teller.tellTo(end, untilMs);
      else this.#land(untilMs);
    } while (performance.now() <= untilMs);
  }

  /** Nobody is on the way: goes to where the next one is. False when there is none. */
  #begin(): boolean {
    if (this.#ahead.length === 0) {
      this.#ahead = this.#nextRound.sort((a, b) => b.cursor - a.cursor);
      this.#nextRound = [];
    }
    const next = this.#ahead.at(-1);
    if (next !== undefined) this.#teller.position = next.cursor;
    return next !== undefined;
  }

  /** Those join that are where the round is. */
  #join(): void {
    const { position } = this.#teller;
    for (let next = this.#ahead.at(-1); next !== undefined && next.cursor <= position; next = this.#ahead.at(-1)) {
      this.#ahead.pop();
      if (next.state !== 'behind') continue;
      if (next.cursor < this.#source.first) this.#lose(next);
      else {
        this.#joined.add(next);
        this.#teller.index.add(next);
      }
    }
  }

  #land(untilMs: number): void {
    let landed = 0;
    for (const watcher of this.#joined) {
      this.#leave(watcher);
      this.#events.onCaughtUp(watcher);
      landed += 1;
      if (landed % STEP === 0 && performance.now() > untilMs) return;
    }
  }

  #loseJoined(): void {
    for (const watcher of this.#joined) {
      this.#leave(watcher);
      this.#lose(watcher);
    }
  }

  #lose(watcher: Watcher): void {
    watcher.isCatchingUp = false;
    this.#events.onGone(watcher);
  }

  #leave(watcher: Watcher): void {
    this.#joined.delete(watcher);
    this.#teller.index.delete(watcher);
    watcher.isCatchingUp = false;
  }
}
