import { EventLog, PendingEvents } from './encoded-event-buffer.ts';
import { WATCH, type Watcher, type WatchIndex } from './watch-index.ts';

const KINDS = ['child', 'data', 'persistent', 'recursive'] as const;
const ONE_SHOT = WATCH.child | WATCH.data;

/** For each kind of watch on one path, the ascending indexes of the events that match it. */
type PathMatches = Record<(typeof KINDS)[number], number[] | undefined> & { readonly isShared: boolean };

/** The events that were found for a watcher, and that it has not received yet. */
interface Collected {
  /** Those of its persistent watches, with one list for each watch. */
  readonly lists: (readonly number[])[];
  /** Those of its one-shot watches, in any order. */
  fired: number[] | undefined;
  isShared: boolean;
}

/**
 * The events of consecutive changes, on their way to the watchers. They are first matched with the
 * watched paths, which takes time for each change. Finding the watchers takes time for each watch,
 * and can follow in later turns, because it needs nothing from the change history.
 */
export class EventBatch {
  readonly log: EventLog;
  readonly #index: WatchIndex;
  readonly #matches = new Map<string, PathMatches>();
  readonly #collected = new Map<Watcher, Collected>();
  /**
   * For each watcher that `deliverTo` has served, the index of its next event. It may have set new
   * watches since, which earlier events must not fire.
   */
  readonly #starts = new Map<Watcher, number>();
  #lastStart = 0;
  /** True once the events of all watchers were collected, which must not happen twice. */
  #isCollected = false;
  /** Watchers whose events are the same list share one object, which saves memory as they wait. */
  readonly #byList = new Map<readonly number[], PendingEvents>();

  constructor(index: WatchIndex, nowMs: number) {
    this.#index = index;
    this.log = new EventLog(nowMs);
  }

  /**
   * Notes that the next event of the log matches these kinds of watches on a path. Returns false if
   * they do not need it, because an earlier event fires them all.
   */
  match(path: string, kinds: number): boolean {
    let matches = this.#matches.get(path);
    if (matches === undefined) {
      const isShared = this.#index.isShared(path);
      matches = { child: undefined, data: undefined, persistent: undefined, recursive: undefined, isShared };
      this.#matches.set(path, matches);
    }
    const index = this.log.length;
    // Most events of a large write take this branch.
    if (kinds === WATCH.recursive) return (matches.recursive ??= []).push(index) > 0;
    let isNeeded = false;
    for (const name of KINDS) {
      if ((kinds & WATCH[name]) === 0) continue;
      const list = matches[name];
      if (list === undefined) matches[name] = [index];
      else if ((WATCH[name] & ONE_SHOT) === 0 || list.at(-1)! < this.#lastStart) list.push(index);
      else continue;
      isNeeded = true;
    }
    return isNeeded;
  }

  /**
   * Gives all watchers their events. No event may be added once this has begun.
   *
   * @param spend - Counts watches, and returns true if the rest must wait for the next step.
   */
  *deliver(spend: (watches: number) => boolean): Generator<void, void> {
    for (const [path, matches] of this.#matches) {
      for (const watcher of this.#index.watchersAt(path)) if (spend(this.#collect(watcher, path, matches))) yield;
    }
    this.#isCollected = true;
    for (const [watcher, collected] of this.#collected) if (spend(this.#handOver(watcher, collected))) yield;
  }

  /** Gives one watcher its events so far, ahead of the others. */
  deliverTo(watcher: Watcher): void {
    if (!this.#isCollected) this.#collectAll(watcher);
    const collected = this.#collected.get(watcher);
    if (collected !== undefined) this.#handOver(watcher, collected);
  }

  #collectAll(watcher: Watcher): void {
    const start = this.#starts.get(watcher) ?? 0;
    if (start === this.log.length) return;
    this.#starts.set(watcher, start);
    const { watchedPaths } = watcher;
    for (const path of (watchedPaths.size < this.#matches.size ? watchedPaths : this.#matches).keys()) {
      const matches = this.#matches.get(path);
      if (matches !== undefined) this.#collect(watcher, path, matches);
    }
    this.#starts.set(watcher, (this.#lastStart = this.log.length));
  }

  /**
   * Collects a watcher's events on one path, and removes the watches that fire. Returns the work,
   * in watches. A connection's first persistent watch is free, so that a write under recursive
   * watches is delivered in the turn that applies it.
   */
  #collect(watcher: Watcher, path: string, matches: PathMatches): number {
    const kinds = watcher.watchedPaths.get(path) ?? 0;
    const start = this.#starts.get(watcher);
    const child = (kinds & WATCH.child) === 0 ? undefined : listFrom(matches.child, start)?.[0];
    const data = (kinds & WATCH.data) === 0 ? undefined : listFrom(matches.data, start)?.[0];
    const persistent = (kinds & WATCH.persistent) === 0 ? undefined : listFrom(matches.persistent, start);
    const recursive = (kinds & WATCH.recursive) === 0 ? undefined : listFrom(matches.recursive, start);
    if ((child ?? data ?? persistent ?? recursive) === undefined) return 1;
    let collected = this.#collected.get(watcher);
    if (collected === undefined)
      this.#collected.set(watcher, (collected = { lists: [], fired: undefined, isShared: false }));
    collected.isShared ||= matches.isShared;
    if (persistent !== undefined) collected.lists.push(persistent);
    if (recursive !== undefined) collected.lists.push(recursive);
    if ((child ?? data) === undefined) return collected.lists.length > 1 ? 1 : 0;
    const fired = (collected.fired ??= []);
    if (child !== undefined) fired.push(child);
    if (data !== undefined && data !== child) fired.push(data);
    this.#index.remove(watcher, path, (child === undefined ? 0 : WATCH.child) | (data === undefined ? 0 : WATCH.data));
    return 1;
  }

  /** Returns the work, in watches. */
  #handOver(watcher: Watcher, { lists, fired, isShared }: Collected): number {
    this.#collected.delete(watcher);
    if (watcher.isClosed) return 0;
    if (fired !== undefined) lists.push(fired.sort((a, b) => a - b));
    const isCommon = isShared && fired === undefined && lists.length === 1;
    const events = (isCommon ? this.#byList.get(lists[0]!) : undefined) ?? new PendingEvents(this.log, lists, isShared);
    if (isCommon) this.#byList.set(lists[0]!, events);
    watcher.onEvents(events);
    return lists.length - 1 + (fired?.length ?? 0);
  }
}

/** The indexes from `start` on, if any. With a start they are a copy, as the list may grow. */
function listFrom(list: readonly number[] | undefined, start: number | undefined): readonly number[] | undefined {
  if (list === undefined || start === undefined) return list;
  return list.at(-1)! < start ? undefined : list.slice(list.findLastIndex((index) => index < start) + 1);
}
