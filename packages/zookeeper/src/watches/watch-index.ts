import { PATH_BYTES_MAX } from '@zkl/wire';
import type { Link } from '../host-interface.ts';
import type { FrontEndLimits } from '../limits.ts';
import type { Runtime } from '../runtime.ts';
import type { PendingEvents } from './encoded-event-buffer.ts';

/** The kinds of watches, one bit each. Child and data watches fire once. */
export const WATCH = { child: 1, data: 2, persistent: 4, recursive: 8, any: 15 } as const;

/** This many take a few milliseconds. */
const REMOVED_PER_TURN = 2_048;

/** A `Map` throws at 2^24 entries, which the budget of a large heap would allow. */
const INDEX_SIZE_MAX = 8_000_000;

/** A connection that has watches. */
export interface Watcher {
  /** Its kinds of watches, by path. Only the index changes this. */
  readonly watchedPaths: Map<string, number>;
  readonly link: Pick<Link, 'takeWatch' | 'releaseWatch'>;
  /** A connection can close in the middle of a request that sets watches. */
  readonly isClosed: boolean;
  /** Receives its next events. Must not throw. */
  onEvents(events: PendingEvents): void;
}

type WatchLimits = Pick<FrontEndLimits, 'watchesMax'>;

/**
 * The heap that a watch takes, with a margin. 50,000 paths of 20 characters took 114 bytes per
 * watch on Node.js 26, and 147 with two watchers each, which need a set.
 */
function bytesOf(path: string): number {
  return 170 + 2 * path.length;
}

/** The watchers of one path. It counts their kinds, so that matching a change visits none. */
class PathWatchers extends Set<Watcher> {
  #child = 0;
  #data = 0;
  #persistent = 0;
  #recursive = 0;

  get kinds(): number {
    return (
      (this.#child > 0 ? WATCH.child : 0) |
      (this.#data > 0 ? WATCH.data : 0) |
      (this.#persistent > 0 ? WATCH.persistent : 0) |
      (this.#recursive > 0 ? WATCH.recursive : 0)
    );
  }

  lasting(kinds: number): number {
    return (
      ((kinds & WATCH.persistent) === 0 ? 0 : this.#persistent) +
      ((kinds & WATCH.recursive) === 0 ? 0 : this.#recursive)
    );
  }

  count(kinds: number, change: 1 | -1): void {
    if ((kinds & WATCH.child) !== 0) this.#child += change;
    if ((kinds & WATCH.data) !== 0) this.#data += change;
    if ((kinds & WATCH.persistent) !== 0) this.#persistent += change;
    if ((kinds & WATCH.recursive) !== 0) this.#recursive += change;
  }
}

/** The watches of all ZooKeeper clients of a server, by path and by connection. */
export class WatchIndex {
  /** The number of pairs of a watcher and a path. */
  size = 0;
  recursiveCount = 0;
  readonly #limits: WatchLimits;
  /** Most paths have one watcher, and a set for each would triple the memory. */
  readonly #byPath = new Map<string, Watcher | PathWatchers>();

  constructor(limits: WatchLimits) {
    this.#limits = limits;
  }

  /** Adds a watch. Returns false if a limit refuses it. */
  add(watcher: Watcher, path: string, kind: number): boolean {
    // No znode has such a long path, so the watch would never fire.
    if (path.length > PATH_BYTES_MAX || watcher.isClosed) return true;
    const before = watcher.watchedPaths.get(path) ?? 0;
    if (before === 0) {
      if (this.size >= INDEX_SIZE_MAX) return false;
      if (watcher.watchedPaths.size >= this.#limits.watchesMax || !watcher.link.takeWatch(bytesOf(path))) return false;
      this.size += 1;
    }
    let all = this.#byPath.get(path);
    if (all === undefined) this.#byPath.set(path, watcher);
    else if (all !== watcher) {
      if (!(all instanceof PathWatchers)) {
        const first = all;
        this.#byPath.set(path, (all = new PathWatchers().add(first)));
        all.count(first.watchedPaths.get(path)!, 1);
      }
      all.add(watcher).count(kind & ~before, 1);
    }
    if ((kind & ~before & WATCH.recursive) !== 0) this.recursiveCount += 1;
    watcher.watchedPaths.set(path, before | kind);
    return true;
  }

  remove(watcher: Watcher, path: string, kinds: number): void {
    const before = watcher.watchedPaths.get(path) ?? 0;
    if ((before & kinds) === 0) return;
    if ((before & kinds & WATCH.recursive) !== 0) this.recursiveCount -= 1;
    const all = this.#byPath.get(path);
    if (all instanceof PathWatchers) all.count(before & kinds, -1);
    if ((before & ~kinds) !== 0) return void watcher.watchedPaths.set(path, before & ~kinds);
    watcher.watchedPaths.delete(path);
    watcher.link.releaseWatch(bytesOf(path));
    this.size -= 1;
    if (all instanceof PathWatchers && all.size > 1) all.delete(watcher);
    else this.#byPath.delete(path);
  }

  /** Removes the watches of a closed connection. If there are many, that takes several turns. */
  removeAll(watcher: Watcher, runtime: Pick<Runtime, 'nextTurn'>): void {
    const paths = watcher.watchedPaths.keys();
    const step = (): void => {
      for (let removed = 0; removed < REMOVED_PER_TURN; removed++) {
        const next = paths.next();
        if (next.done === true) return;
        this.remove(watcher, next.value, WATCH.any);
      }
      runtime.nextTurn(step);
    };
    step();
  }

  /** The kinds of all watches on a path. */
  kindsAt(path: string): number {
    const all = this.#byPath.get(path);
    return all instanceof PathWatchers ? all.kinds : (all?.watchedPaths.get(path) ?? 0);
  }

  /** The number of persistent and recursive watches on a path, among these kinds that it has. */
  lastingAt(path: string, kinds: number): number {
    if ((kinds & (WATCH.persistent | WATCH.recursive)) === 0) return 0;
    const all = this.#byPath.get(path);
    return all instanceof PathWatchers ? all.lasting(kinds) : 1;
  }

  /** Whether several connections watch a path. */
  isShared(path: string): boolean {
    const all = this.#byPath.get(path);
    return all instanceof PathWatchers && all.size > 1;
  }

  watchersAt(path: string): Iterable<Watcher> {
    const all = this.#byPath.get(path);
    return all instanceof PathWatchers ? all : all === undefined ? [] : [all];
  }
}
