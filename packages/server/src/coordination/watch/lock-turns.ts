import { compareZxid, type Zxid } from '@zkl/consensus';
import { ChangeView, type ZnodeStateMachine } from '@zkl/state-machine';
import { LOCK_ENTRY_PREFIX } from '@zkl/wire';
import type { ChangeSource } from './change-source.js';

/** The owner of a lock's queue entry, who is notified once. */
export interface TurnWaiter {
  /** The lock's path, and the entry's name below it. */
  readonly lock: string;
  readonly name: string;
  /** The zxid that created the entry. */
  readonly czxid: Zxid;
  /** @param isFirst - False means only that this server cannot tell. */
  readonly onTurn: (isFirst: boolean) => void;
}

const ENTRY = new RegExp(`^${LOCK_ENTRY_PREFIX}\\d{10}$`);
/** A lock's first waiter is declined if the queue is longer than this, to bound the listing. */
const LISTED_MAX = 1_024;

/**
 * Notifies the waiters of exclusive locks when their queue entry is the first, which saves each of
 * them two watches and a read. This is local to a server and changes no state. It is safe on a
 * lagging server too: entries are only added at the end of a queue, so an entry that is the first
 * in any applied state stays the first.
 *
 * Entries are ordered by number, but children are listed by name. The two orders agree only if all
 * children are named `lock-` and a number. The queue is therefore listed when its first waiter
 * arrives, and each later child is checked. With any other child, such as an entry of Curator, the
 * waiters get the answer false and use watches.
 */
export class LockTurns {
  readonly #source: ChangeSource;
  readonly #tree: Pick<ZnodeStateMachine, 'exists' | 'children'>;
  readonly #view = new ChangeView();
  /** The waiters by the path of the lock and the name of the entry. */
  readonly #locks = new Map<string, Map<string, TurnWaiter>>();
  /** During `pump`: the locks that have lost an entry. */
  readonly #shortened = new Set<string>();
  /** The position in the change history up to which the waiters have been notified. */
  #position = 0;
  #size = 0;

  constructor(source: ChangeSource, tree: Pick<ZnodeStateMachine, 'exists' | 'children'>) {
    this.#source = source;
    this.#tree = tree;
  }

  /** The number of waiters. */
  get size(): number {
    return this.#size;
  }

  /** Returns false if the waiter is declined. Otherwise `onTurn` will be called, maybe at once. */
  add(waiter: TurnWaiter): boolean {
    const { lock, name, czxid } = waiter;
    this.pump();
    // The lock may have been deleted and created again since the join, which reuses the names.
    const own = this.#tree.exists(`${lock}/${name}`);
    if (own.kind !== 'exists' || own.stat === undefined || compareZxid(own.stat.czxid, czxid) !== 0) return false;
    const waiters = this.#locks.get(lock) ?? new Map<string, TurnWaiter>();
    if (waiters.has(name) || (waiters.size === 0 && !this.#hasOnlyEntries(lock))) return false;
    this.#locks.set(lock, waiters.set(name, waiter));
    this.#size += 1;
    this.#notifyFirst(lock);
    return true;
  }

  /** Removes a waiter without notifying it. Does nothing if it has been notified. */
  remove(waiter: TurnWaiter): void {
    const waiters = this.#locks.get(waiter.lock);
    if (waiters?.get(waiter.name) !== waiter) return;
    waiters.delete(waiter.name);
    this.#size -= 1;
    if (waiters.size === 0) this.#locks.delete(waiter.lock);
  }

  /** Processes the changes that have been applied. Call it after each block. */
  pump(): void {
    const { first, end } = this.#source;
    const from = this.#position;
    this.#position = end;
    if (from < first) this.reset();
    for (let at = from; at < end && this.#size > 0; at += 1) this.#onChange(at);
    if (this.#shortened.size === 0) return;
    // The tree shows the state after all of these changes, so it is read only after the last one.
    for (const lock of this.#shortened) this.#notifyFirst(lock);
    this.#shortened.clear();
  }

  /** Gives up on all waiters, because changes were missed. */
  reset(): void {
    for (const waiters of this.#locks.values()) this.#giveUp(waiters);
  }

  #onChange(position: number): void {
    this.#source.read(position, this.#view);
    const { type } = this.#view;
    if (type !== 'created' && type !== 'deleted') return;
    const { path } = this.#view;
    const slash = path.lastIndexOf('/');
    const lock = path.slice(0, slash);
    const waiters = this.#locks.get(lock);
    if (waiters === undefined) return;
    const name = path.slice(slash + 1);
    if (type === 'deleted') {
      this.#notify(waiters.get(name), false);
      this.#shortened.add(lock);
    } else if (!ENTRY.test(name)) this.#giveUp(waiters);
  }

  #hasOnlyEntries(lock: string): boolean {
    const page = this.#tree.children(lock, { startAfter: '', limit: LISTED_MAX });
    return page.kind !== 'error' && !page.more && page.children.every(({ name }) => ENTRY.test(name));
  }

  #notifyFirst(lock: string): void {
    const waiters = this.#locks.get(lock);
    if (waiters === undefined) return;
    const page = this.#tree.children(lock, { startAfter: '', limit: 1 });
    const first = page.kind === 'error' ? undefined : page.children[0];
    if (first === undefined) return;
    if (waiters.has(first.name)) return this.#notify(waiters.get(first.name), true);
    // A persistent znode with the name of an entry is no contender, and will never leave.
    const found = this.#tree.exists(`${lock}/${first.name}`);
    if (found.kind === 'exists' && found.stat?.ephemeralOwner.counter === 0) this.#giveUp(waiters);
  }

  #giveUp(waiters: ReadonlyMap<string, TurnWaiter>): void {
    for (const waiter of waiters.values()) this.#notify(waiter, false);
  }

  #notify(waiter: TurnWaiter | undefined, isFirst: boolean): void {
    if (waiter === undefined) return;
    this.remove(waiter);
    waiter.onTurn(isFirst);
  }
}
