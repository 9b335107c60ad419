import { ChangeView } from '@zkl/state-machine';
import { PATH_BYTES_MAX, type Acl } from '@zkl/wire';
import type { Host, Link } from '../host.js';
import { JuteWriter } from '../jute.js';
import type { FrontEndLimits } from '../limits.js';
import type { Runtime } from '../runtime.js';
import { isSystemPath } from '../system-znodes.js';
import { ERROR, EVENT, STATE_CONNECTED, XID } from '../protocol.js';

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
  /**
   * Must not throw.
   *
   * @param acl - The ACL that the znode had at the time of the change.
   * @param frame - The encoded event, valid only during the call.
   */
  onEvent(type: number, path: string, acl: Acl, frame: JuteWriter): void;
}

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

/** The watches of all ZooKeeper clients of a server. It follows the server's change history. */
export class WatchTable {
  /** The number of pairs of a watcher and a path. */
  size = 0;
  readonly #changes: Host['changes'];
  readonly #limits: WatchLimits;
  readonly #onGap: () => void;
  /** Most paths have one watcher, and a set for each would triple the memory. */
  readonly #byPath = new Map<string, Watcher | Set<Watcher>>();
  readonly #view = new ChangeView();
  readonly #frame = new JuteWriter();
  #recursiveCount = 0;
  #position: number;

  /** @param onGap - Called if changes were dropped from the history before they were read. */
  constructor(changes: Host['changes'], limits: WatchLimits, onGap: () => void) {
    this.#changes = changes;
    this.#limits = limits;
    this.#onGap = onGap;
    this.#position = changes.end;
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

  /** Sends the events of all changes applied so far. Must precede every response and new watch. */
  dispatch(): void {
    const changes = this.#changes;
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
  }

  /**
   * Encodes an event into a buffer that the next call reuses. Its zxid is -1, as in ZooKeeper 3.8,
   * so that no client takes a transaction as seen after the first of its events.
   */
  eventFrame(type: number, path: string): JuteWriter {
    const frame = this.#frame;
    frame.length = 0;
    const start = frame.beginFrame();
    return frame.int(XID.event).long(-1).int(ERROR.ok).int(type).int(STATE_CONNECTED).text(path).endFrame(start);
  }

  /** Sends one event to each watcher of the current change, however many of its watches match. */
  #notify(type: number, path: string, oneShotKinds: number): void {
    const isOfParent = type === EVENT.childrenChanged;
    let watchers = this.#collect(path, oneShotKinds | WATCH.persistent | (isOfParent ? 0 : WATCH.recursive));
    for (let ancestor = path; !isOfParent && this.#recursiveCount > 0 && ancestor !== '/';) {
      ancestor = parentOf(ancestor);
      watchers = this.#collect(ancestor, WATCH.recursive, watchers);
    }
    if (watchers === undefined) return;
    const acl = isOfParent ? this.#view.parentAcl : this.#view.acl;
    const frame = this.eventFrame(type, path);
    for (const watcher of watchers) {
      this.remove(watcher, path, oneShotKinds);
      if (!watcher.isClosed) watcher.onEvent(type, path, acl, frame);
    }
  }

  #collect(path: string, kinds: number, found?: Set<Watcher>): Set<Watcher> | undefined {
    const all = this.#byPath.get(path);
    if (all === undefined) return found;
    let watchers = found;
    for (const watcher of all instanceof Set ? all : [all]) {
      if ((watcher.watchedPaths.get(path)! & kinds) !== 0) (watchers ??= new Set()).add(watcher);
    }
    return watchers;
  }
}

/** The path of a znode's parent. */
export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}
