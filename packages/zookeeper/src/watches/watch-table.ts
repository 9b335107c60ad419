import { ChangeView } from '@zkl/state-machine';
import type { Host } from '../host-interface.ts';
import type { FrontEndLimits } from '../limits.ts';
import { EVENT } from '../protocol.ts';
import { isSystemPath } from '../system-znodes.ts';
import { EventBatch } from './event-batch.ts';
import { WATCH, WatchIndex, type Watcher } from './watch-index.ts';

type WatchHost = Pick<Host, 'changes' | 'delivery' | 'runtime'>;

/**
 * Follows the server's change history, and fires the watches of all ZooKeeper clients. It takes
 * time for each change and for each watch, but not for each pair of them.
 *
 * If very many watches fire, the table is *behind*: it delivers that batch over several turns of
 * the event loop, and gathers the events of all later changes in a second batch.
 */
export class WatchTable {
  /** A connection may change its watches only when it has all events so far: see `deliverTo`. */
  readonly index: WatchIndex;
  readonly #host: WatchHost;
  readonly #limits: FrontEndLimits;
  readonly #onGap: () => void;
  readonly #view = new ChangeView();
  #position: number;
  #current: { readonly batch: EventBatch; readonly steps: Iterator<void> } | undefined;
  #next: EventBatch | undefined;
  /** The work since the table last yielded. It spans batches, since a turn applies many blocks. */
  #spentWatches = 0;
  #isStepDue = false;
  /** The watches that the current event matches. One-shot ones cannot cause a growing backlog. */
  #lastingWatches = 0;

  /** @param onGap - Called if changes were dropped from the history before they were read. */
  constructor(host: WatchHost, limits: FrontEndLimits, onGap: () => void) {
    this.index = new WatchIndex(limits);
    this.#host = host;
    this.#limits = limits;
    this.#onGap = onGap;
    this.#position = host.changes.end;
  }

  /** True if some connections have not been given all events of the dispatched changes. */
  get isBehind(): boolean {
    return this.#current !== undefined;
  }

  /** When the oldest of those events was encoded. */
  get oldestEventAtMs(): number | undefined {
    return this.#current?.batch.log.startedAtMs;
  }

  /** Encodes the events of all changes applied so far, and delivers as many as fit in this turn. */
  dispatch(): void {
    if (this.#position === this.#host.changes.end) return;
    this.#readChanges();
    if (!this.isBehind || this.#isOverfull) this.#deliver();
  }

  /**
   * Gives a connection its events of all dispatched changes. This must precede each response, which
   * could show such a change, or set a watch that it must not fire.
   */
  deliverTo(watcher: Watcher): void {
    this.#current?.batch.deliverTo(watcher);
    this.#next?.deliverTo(watcher);
  }

  #readChanges(): void {
    const { changes } = this.#host;
    const view = this.#view;
    const { end } = changes;
    let position = this.#position;
    this.#position = end;
    // A snapshot was installed, or one block made more changes than the history holds.
    if (position < changes.first) return this.#onGap();
    const bytesBefore = this.#next?.log.bytes ?? 0;
    for (; position < end && this.index.size > 0; position++) {
      changes.read(position, view);
      const { type, path } = view;
      if (isSystemPath(path)) continue;
      if (type === 'set') this.#notify(EVENT.dataChanged, path, WATCH.data);
      else {
        this.#notify(EVENT[type], path, type === 'deleted' ? WATCH.data | WATCH.child : WATCH.data);
        this.#notify(EVENT.childrenChanged, parentOf(path), WATCH.child);
      }
    }
    if (this.#next !== undefined) this.#host.delivery.onEncoded(this.#next.log.bytes - bytesBefore);
  }

  /** Adds an event of the current change to the next batch, if a watch matches it. */
  #notify(type: number, path: string, oneShotKinds: number): void {
    const isOfParent = type === EVENT.childrenChanged;
    this.#lastingWatches = 0;
    let isMatched = this.#match(path, oneShotKinds | WATCH.persistent | (isOfParent ? 0 : WATCH.recursive));
    for (let top = path; !isOfParent && this.index.recursiveCount > 0 && top !== '/';) {
      top = parentOf(top);
      if (this.#match(top, WATCH.recursive)) isMatched = true;
    }
    if (!isMatched) return;
    const { log } = this.#next!;
    log.add(type, path, isOfParent ? this.#view.parentAcl : this.#view.acl);
    this.#host.delivery.onMatched?.(this.#view.counter, log.bytesAt(log.length - 1), this.#lastingWatches);
  }

  #match(path: string, kinds: number): boolean {
    const watched = this.index.kindsAt(path) & kinds;
    if (watched === 0) return false;
    this.#lastingWatches += this.index.lastingAt(path, watched);
    return (this.#next ??= new EventBatch(this.index, this.#host.runtime.nowMs())).match(path, watched);
  }

  /** A larger batch would soon close each connection that watches all of it. */
  get #isOverfull(): boolean {
    return (this.#next?.log.bytes ?? 0) > this.#limits.unsentBytesMax / 4;
  }

  #deliver(): void {
    for (;;) {
      if (this.#current === undefined) {
        const batch = this.#next;
        if (batch === undefined) return;
        this.#current = { batch, steps: batch.deliver(this.#spend) };
        this.#next = undefined;
      }
      if (this.#current.steps.next().done === true) this.#current = undefined;
      else if (!this.#isOverfull) break;
    }
    if (!this.#isStepDue) this.#host.runtime.nextTurn(this.#onStepDue);
    this.#isStepDue = true;
  }

  readonly #spend = (watches: number): boolean => {
    this.#spentWatches += watches;
    if (this.#spentWatches < this.#limits.turnWatchesMax) return false;
    this.#spentWatches = 0;
    return true;
  };

  readonly #onStepDue = (): void => {
    this.#isStepDue = false;
    this.#deliver();
  };
}

/** The path of a znode's parent. */
export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}
