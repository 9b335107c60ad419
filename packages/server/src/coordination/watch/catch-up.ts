import type { ChangeSource } from './change-source.ts';
import { ChangeDispatcher, type ChangeDispatcherEvents } from './change-dispatcher.ts';
import type { DeliveryQueue } from './delivery-queue.ts';
import type { HistoryIndex } from './history-index.ts';
import type { Watcher } from './watcher.ts';

/** How many watches are returned to live delivery between checks of the time budget. */
const STEP = 64;

/** Callbacks from a `CatchUp` to the watch hub. */
export interface CatchUpEvents extends Pick<ChangeDispatcherEvents, 'onDelivered' | 'onOversized'> {
  /** The watch has reached the end of the change history, and the hub takes it over again. */
  onCaughtUp(watcher: Watcher): void;
  /** The next change that the watch needs has been evicted from the change history. */
  onEvicted(watcher: Watcher): void;
}

/**
 * Replays the change history to lagging watches, in rounds. A round starts at the position of the
 * watch that is furthest behind, and the others join as it reaches their positions. Each change is
 * thus read at most once per round, however many watches lag. A watch added during a round waits
 * for the next one, and a watch whose client stops reading leaves the round.
 */
export class CatchUp {
  readonly #source: ChangeSource;
  readonly #historyIndex: HistoryIndex;
  readonly #events: CatchUpEvents;
  readonly #dispatcher: ChangeDispatcher;
  /** The watches that have joined the current round and are receiving its changes. */
  readonly #joined = new Set<Watcher>();
  /** Watches whose position the current round has not reached yet. The next one to join is last. */
  #ahead: Watcher[] = [];
  #nextRound: Watcher[] = [];

  constructor(source: ChangeSource, historyIndex: HistoryIndex, delivery: DeliveryQueue, events: CatchUpEvents) {
    this.#source = source;
    this.#historyIndex = historyIndex;
    this.#events = events;
    this.#dispatcher = new ChangeDispatcher(source, delivery, {
      onEncoded: (bytes) => delivery.onEncoded(bytes, false),
      onDelivered: (changes) => events.onDelivered(changes),
      onFull: (watcher, position) => {
        this.#leave(watcher);
        watcher.cursor = position;
      },
      onOversized: (watcher) => {
        this.#leave(watcher);
        events.onOversized(watcher);
      },
    });
  }

  get isIdle(): boolean {
    return this.#joined.size === 0 && this.#ahead.length === 0 && this.#nextRound.length === 0;
  }

  /** Schedules a lagging watch for the next round, unless it is already catching up. */
  add(watcher: Watcher): void {
    if (watcher.isCatchingUp) return;
    watcher.isCatchingUp = true;
    this.#nextRound.push(watcher);
  }

  /**
   * Removes a closed watch. If it has not joined a round yet, it is skipped when its position is
   * reached.
   */
  remove(watcher: Watcher): void {
    if (this.#joined.has(watcher)) this.#leave(watcher);
  }

  /**
   * Replays changes until all watches have caught up, or until about `untilMs` on the
   * `performance.now()` clock. Call `WatchHub.pump` first, so that a watch that returns to live
   * delivery does not receive a change twice.
   */
  work(untilMs: number): void {
    const dispatcher = this.#dispatcher;
    do {
      if (this.#joined.size === 0 && !this.#begin()) return;
      if (dispatcher.position < this.#source.first) for (const watcher of this.#joined) this.#reset(watcher);
      this.#join();
      if (this.#joined.size === 0) continue;
      const end = this.#ahead.at(-1)?.cursor ?? this.#source.end;
      if (dispatcher.position < end)
        dispatcher.dispatchTo(end, untilMs, this.#historyIndex.scan(this.#joined, end, untilMs));
      else this.#finishRound(untilMs);
    } while (performance.now() <= untilMs);
  }

  /**
   * Moves to the next waiting watch's position, starting a new round if needed. False if none
   * waits.
   */
  #begin(): boolean {
    if (this.#ahead.length === 0) {
      this.#ahead = this.#nextRound.sort((a, b) => b.cursor - a.cursor);
      this.#nextRound = [];
    }
    const next = this.#ahead.at(-1);
    this.#dispatcher.restartAt(next?.cursor ?? this.#source.end);
    return next !== undefined;
  }

  /** Adds the waiting watches whose position the round has reached. */
  #join(): void {
    const { position } = this.#dispatcher;
    for (let next = this.#ahead.at(-1); next !== undefined && next.cursor <= position; next = this.#ahead.at(-1)) {
      this.#ahead.pop();
      if (next.state !== 'behind') continue;
      if (next.cursor < this.#source.first) this.#reset(next);
      else {
        this.#joined.add(next);
        this.#dispatcher.index.add(next);
      }
    }
  }

  #finishRound(untilMs: number): void {
    let finished = 0;
    for (const watcher of this.#joined) {
      this.#leave(watcher);
      this.#events.onCaughtUp(watcher);
      finished += 1;
      if (finished % STEP === 0 && performance.now() > untilMs) return;
    }
  }

  #reset(watcher: Watcher): void {
    this.#leave(watcher);
    this.#events.onEvicted(watcher);
  }

  #leave(watcher: Watcher): void {
    this.#joined.delete(watcher);
    this.#dispatcher.index.delete(watcher);
    watcher.isCatchingUp = false;
  }
}
