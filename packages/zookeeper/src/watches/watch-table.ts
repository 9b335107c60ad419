import { ChangeView } from '@zkl/state-machine';
import { PATH_BYTES_MAX } from '@zkl/wire';
import { deliveryOf } from '../delivery.js';
import type { Host, Link } from '../host.js';
import type { FrontEndLimits } from '../limits.js';
import type { Runtime } from '../runtime.js';
import { isSystemPath } from '../system-znodes.js';
import { EVENT } from '../protocol.js';
import { EventLog, PendingEvents } from './event-log.js';

/** The kinds of watches, one bit each. Child and data watches fire once. */
export const WATCH = { child: 1, data: 2, persistent: 4, recursive: 8, any: 15 } as const;

/** This many take a few milliseconds. */
const REMOVED_PER_TURN = 2_048;

/** A connection that has watches. */
export interface Watcher {
  /** Its kinds of watches, by path. Only the table changes this. */
  readonly watchedPaths: Map<string, number>;
  /** The total length of those paths. */
  watchedBytes: number;
  readonly link: Pick<Link, 'takeWatch' | 'releaseWatch'>;
  /** A connection can close in the middle of a request that sets watches. */
  readonly isClosed: boolean;
  /** Receives its events of one `dispatch`. Must not throw. */
  onEvents(events: PendingEvents): void;
}

/** What the watches on one path have matched during a `dispatch`. */
interface PathMatches {
  /** The kinds of watches that the path still has. */
  kinds: number;
  /** The indexes of the events for all its persistent watches, and for all its recursive ones. */
  readonly persistent: number[];
  readonly recursive: number[];
}

type WatchHost = Pick<Host, 'changes' | 'delivery'>;
type WatchLimits = Pick<FrontEndLimits, 'watchesMax' | 'watchBytesMax'>;

/** A `Map` throws at 2^24 entries, which the budget of a large heap would allow. */
const TABLE_SIZE_MAX = 8_000_000;

/**
 * The heap that a watch takes, with a margin. 50,000 paths of 20 characters took 118 bytes per
 * watch on Node.js 20, and 174 with two watchers each, which need a set.
 */
function bytesOf(path: string): number {
  return 170 + 2 * path.length;
}

/**
 * The watches of all ZooKeeper clients of a server. It follows the server's change history, and
 * takes time for each change and for each watch, but not for each pair of them.
 */
export class WatchTable {
  /** The number of pairs of a watcher and a path. */
  size = 0;
  readonly #host: WatchHost;
  readonly #limits: WatchLimits;
  readonly #onGap: () => void;
  /** Most paths have one watcher, and a set for each would triple the memory. */
  readonly #byPath = new Map<string, Watcher | Set<Watcher>>();
  readonly #view = new ChangeView();
  /** The events of the current `dispatch`, and who gets them. */
  #log = new EventLog();
  readonly #matches = new Map<string, PathMatches>();
  readonly #fired = new Map<Watcher, number[]>();
  #recursiveCount = 0;
  #position: number;

  /** @param onGap - Called if changes were dropped from the history before they were read. */
  constructor(host: WatchHost, limits: WatchLimits, onGap: () => void) {
    this.#host = host;
    this.#limits = limits;
    this.#onGap = onGap;
    this.#position = host.changes.end;
  }

  /** Adds a watch. Returns false if a limit refuses it. */
  add(watcher: Watcher, path: string, kind: number): boolean {
    // No znode has such a long path, so the watch would never fire.
    if (path.length > PATH_BYTES_MAX || watcher.isClosed) return true;
    const before = watcher.watchedPaths.get(path) ?? 0;
    if (before === 0) {
      if (this.size >= TABLE_SIZE_MAX) return false;
      if (2 * (watcher.watchedBytes + path.length) > this.#limits.watchBytesMax) return false;
      if (watcher.watchedPaths.size >= this.#limits.watchesMax || !watcher.link.takeWatch(bytesOf(path))) return false;
      watcher.watchedBytes += path.length;
      this.size += 1;
      const others = this.#byPath.get(path);
      if (others instanceof Set) others.add(watcher);
      else this.#byPath.set(path, others === undefined ? watcher : new Set([others, watcher]));
    }
    if ((kind & ~before & WATCH.recursive) !== 0) this.#recursiveCount += 1;
    watcher.watchedPaths.set(path, before | kind);
    return true;
  }

  remove(watcher: Watcher, path: string, kinds: number): void {
    const before = watcher.watchedPaths.get(path) ?? 0;
    if ((before & kinds) === 0) return;
    if ((before & kinds & WATCH.recursive) !== 0) this.#recursiveCount -= 1;
    if ((before & ~kinds) !== 0) return void watcher.watchedPaths.set(path, before & ~kinds);
    watcher.watchedPaths.delete(path);
    watcher.watchedBytes -= path.length;
    watcher.link.releaseWatch(bytesOf(path));
    this.size -= 1;
    const all = this.#byPath.get(path);
    if (all instanceof Set && all.size > 1) all.delete(watcher);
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

  /** Queues the events of all changes applied so far. Must precede every response and new watch. */
  dispatch(): void {
    const { changes } = this.#host;
    const view = this.#view;
    const { end } = changes;
    let position = this.#position;
    if (position === end) return;
    this.#position = end;
    // A snapshot was installed, or one block made more changes than the history holds.
    if (position < changes.first) return this.#onGap();
    for (; position < end && this.size > 0; position++) {
      changes.read(position, view);
      const { type, path } = view;
      if (isSystemPath(path)) continue;
      if (type === 'set') this.#notify(EVENT.dataChanged, path, WATCH.data);
      else {
        this.#notify(EVENT[type], path, type === 'deleted' ? WATCH.data | WATCH.child : WATCH.data);
        this.#notify(EVENT.childrenChanged, parentOf(path), WATCH.child);
      }
    }
    this.#deliver();
  }

  /** Adds an event of the current change to the log, if a watch matches it. */
  #notify(type: number, path: string, oneShotKinds: number): void {
    const isOfParent = type === EVENT.childrenChanged;
    const index = this.#log.length;
    let isMatched = false;
    const own = this.#matchesAt(path);
    if (own !== undefined) {
      isMatched = (own.kinds & (oneShotKinds | WATCH.persistent)) !== 0;
      if ((own.kinds & oneShotKinds) !== 0) this.#fire(path, oneShotKinds, index);
      own.kinds &= ~oneShotKinds;
      if ((own.kinds & WATCH.persistent) !== 0) own.persistent.push(index);
    }
    for (let top = path; !isOfParent && this.#recursiveCount > 0; top = parentOf(top)) {
      const matches = top === path ? own : this.#matchesAt(top);
      if (matches !== undefined && (matches.kinds & WATCH.recursive) !== 0) {
        matches.recursive.push(index);
        isMatched = true;
      }
      if (top === '/') break;
    }
    if (isMatched) this.#log.add(type, path, isOfParent ? this.#view.parentAcl : this.#view.acl);
  }

  #matchesAt(path: string): PathMatches | undefined {
    if (!this.#byPath.has(path)) return undefined;
    let matches = this.#matches.get(path);
    if (matches === undefined) {
      matches = { kinds: 0, persistent: [], recursive: [] };
      for (const watcher of this.#watchersAt(path)) matches.kinds |= watcher.watchedPaths.get(path)!;
      this.#matches.set(path, matches);
    }
    return matches;
  }

  /** Removes the watches of these kinds, and notes the event for their watchers. */
  #fire(path: string, kinds: number, index: number): void {
    for (const watcher of this.#watchersAt(path)) {
      if ((watcher.watchedPaths.get(path)! & kinds) === 0) continue;
      this.remove(watcher, path, kinds);
      append(this.#fired, watcher, index);
    }
  }

  /** Gives each watcher the lists of events that its watches have matched. */
  #deliver(): void {
    if (this.#matches.size === 0) return;
    const lists = new Map<Watcher, number[][]>();
    for (const [watcher, indexes] of this.#fired) lists.set(watcher, [indexes]);
    for (const [path, { persistent, recursive }] of this.#matches) {
      if (persistent.length + recursive.length === 0) continue;
      for (const watcher of this.#watchersAt(path)) {
        const kinds = watcher.watchedPaths.get(path)!;
        if ((kinds & WATCH.persistent) !== 0 && persistent.length > 0) append(lists, watcher, persistent);
        if ((kinds & WATCH.recursive) !== 0 && recursive.length > 0) append(lists, watcher, recursive);
      }
    }
    this.#matches.clear();
    if (lists.size === 0) return;
    const log = this.#log;
    this.#log = new EventLog();
    this.#fired.clear();
    deliveryOf(this.#host).onEncoded(log.bytes);
    for (const [watcher, own] of lists) if (!watcher.isClosed) watcher.onEvents(new PendingEvents(log, own));
  }

  #watchersAt(path: string): Iterable<Watcher> {
    const all = this.#byPath.get(path);
    return all instanceof Set ? all : all === undefined ? [] : [all];
  }
}

function append<Item>(lists: Map<Watcher, Item[]>, watcher: Watcher, item: Item): void {
  const list = lists.get(watcher);
  if (list === undefined) lists.set(watcher, [item]);
  else list.push(item);
}

/** The path of a znode's parent. */
export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}
