import { sameZxid, type Zxid } from '@zkl/consensus';
import { ChangeView, type ReadSteps, type ZnodeStateMachine } from '@zkl/state-machine';
import type { Stat } from '@zkl/wire';
import { lockEntryOf, nextEntryNumber } from '@zkl/wire/internal';
import type { ChangeSource } from '../watch/change-source.ts';
import { bytesOf, EntryQueue, type QueuedEntry } from './entry-queue.ts';

type Tree = Pick<ZnodeStateMachine, 'children' | 'exists' | 'session'>;

/** A contender for a lock. */
export interface Entry extends QueuedEntry {
  readonly path: string;
}

/** A lock's queue as one caller sees it. */
export interface QueueView {
  /** The caller's oldest entry. */
  readonly own: Entry | undefined;
  /** The first of the entries that the caller has to wait for. */
  readonly holder: Entry | undefined;
  /** The sequence number that the next entry would get. */
  readonly nextNumber: number;
}

/** The owner of a lock's queue entry, who is notified once. */
export interface TurnWaiter {
  /** The lock's path, and the entry's name below it. */
  readonly lock: string;
  readonly name: string;
  /** The zxid that created the entry. */
  readonly czxid: Zxid;
  /** A write to the entry, which may cancel its owner, ends the wait as a deletion does. */
  readonly endsOnWrite?: boolean;
  /** @param isFirst - False if the entry was deleted, or if this server cannot tell. */
  readonly onTurn: (isFirst: boolean) => void;
}

interface Queue {
  readonly lock: string;
  readonly entries: EntryQueue;
  /** By the number of their entry. An entry has several if a request was repeated. */
  readonly waiters: Map<number, Set<TurnWaiter>>;
  /** The last child that has been listed. Undefined once the queue is complete. */
  cursor: string | undefined;
  usedAtMs: number;
}

const PAGE_SIZE = 256;
/** `add` cannot wait for a later time slice, so it lists at most this many pages. */
const PAGES_AT_ONCE = 4;
/** A queue without waiters is kept for this long, for callers that wait in short calls. */
const IDLE_MS = 60_000;
/** While the queues take more memory than this, only those that are in use are kept. */
const BYTES_MAX = 64 << 20;
const SWEEP_INTERVAL_MS = 1_000;
const SLASH = 0x2f;
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/**
 * The queues of the contended locks that this server's clients use, for `LockService` and for the
 * SDK's `awaitTurn`. A queue is listed once, and follows the change history from before its first
 * page. So a complete queue equals the applied tree, and an incomplete one answers nothing.
 *
 * This is local to a server and changes no state. It is safe on a lagging server too: entries are
 * only added at the end of a queue, so an entry that is the first in any applied state stays so.
 */
export class LockQueues {
  readonly #source: ChangeSource;
  readonly #tree: Tree;
  readonly #bytesMax: number;
  readonly #view = new ChangeView();
  readonly #queues = new Map<string, Queue>();
  /** The number of each waiter's entry. */
  readonly #waiters = new Map<TurnWaiter, number>();
  /** During `pump`: the queues that have lost an entry. */
  readonly #shortened = new Set<Queue>();
  /** The position in the change history up to which the queues are current. */
  #position = 0;
  #sweepAtMs = 0;

  constructor(source: ChangeSource, tree: Tree, bytesMax: number = BYTES_MAX) {
    this.#source = source;
    this.#tree = tree;
    this.#bytesMax = bytesMax;
  }

  get waiterCount(): number {
    return this.#waiters.size;
  }

  /** Reads a queue for the caller whose sessions have this secret. */
  *read(
    lock: string,
    secretHash: Uint8Array,
    /** Chooses among the entries of those sessions. */
    isOwn: (entry: QueuedEntry) => boolean,
  ): ReadSteps<QueueView> {
    let queue: Queue | undefined;
    while ((queue = this.#load(lock)) === undefined) yield;
    const parent = this.#tree.exists(lock);
    const nextNumber = parent.kind === 'exists' && parent.stat ? nextEntryNumber(parent.stat) : 0;
    const own = queue.entries.withSecret(keyOf(secretHash)).find(isOwn);
    const { first } = queue.entries;
    const holder = first && first.number < (own?.number ?? nextNumber) ? first : undefined;
    this.#forgetIfUncontended(queue);
    const withPath = (entry: QueuedEntry): Entry => ({ ...entry, path: `${lock}/${entry.name}` });
    return { own: own && withPath(own), holder: holder && withPath(holder), nextNumber };
  }

  /** Returns false if the waiter is declined. Otherwise `onTurn` will be called, maybe at once. */
  add(waiter: TurnWaiter): boolean {
    let queue: Queue | undefined;
    for (let page = 0; page < PAGES_AT_ONCE; page++) queue ??= this.#load(waiter.lock);
    const own = queue?.entries.named(waiter.name);
    // The lock may have been deleted and created again since the join, which reuses the names.
    if (queue === undefined || own === undefined || !sameZxid(own.czxid, waiter.czxid)) return false;
    if (waiter.endsOnWrite === true && this.#wasWritten(waiter)) return false;
    queue.waiters.set(own.number, (queue.waiters.get(own.number) ?? new Set<TurnWaiter>()).add(waiter));
    this.#waiters.set(waiter, own.number);
    this.#notifyFirst(queue);
    return true;
  }

  /** Removes a waiter without notifying it. Does nothing if it has been notified. */
  remove(waiter: TurnWaiter): void {
    const number = this.#waiters.get(waiter);
    if (number === undefined) return;
    this.#waiters.delete(waiter);
    const queue = this.#queues.get(waiter.lock)!;
    queue.usedAtMs = performance.now();
    const sameEntry = queue.waiters.get(number)!;
    sameEntry.delete(waiter);
    if (sameEntry.size === 0) queue.waiters.delete(number);
  }

  /** Processes the changes that have been applied. Call it after each block or restore. */
  pump(): void {
    const { first, end } = this.#source;
    const from = this.#position;
    this.#position = end;
    // Changes were missed: the history has overflowed, or a snapshot has replaced the state.
    if (from < first) for (const queue of this.#queues.values()) this.#forget(queue);
    if (this.#queues.size === 0) return;
    for (let at = from; at < end; at += 1) this.#onChange(at);
    // One write can delete a holder and its successor, so turns are decided after the last change.
    for (const queue of this.#shortened) this.#notifyFirst(queue);
    this.#shortened.clear();
    this.#sweep();
  }

  /** Returns a current and complete queue, unless that takes more than one further page. */
  #load(lock: string): Queue | undefined {
    this.pump();
    let queue = this.#queues.get(lock);
    if (queue === undefined) {
      queue = { lock, entries: new EntryQueue(), waiters: new Map(), cursor: '', usedAtMs: 0 };
      this.#queues.set(lock, queue);
    }
    queue.usedAtMs = performance.now();
    if (queue.cursor === undefined) return queue;
    const page = this.#tree.children(lock, { startAfter: queue.cursor, limit: PAGE_SIZE, withStat: true });
    const { children, more } = page.kind === 'error' ? { children: [], more: false } : page;
    for (const { name, stat } of children) this.#addChild(queue, name, stat!);
    queue.cursor = more ? children.at(-1)!.name : undefined;
    return more ? undefined : queue;
  }

  #addChild({ entries }: Queue, name: string, { czxid, ephemeralOwner: session }: Stat): void {
    const entry = lockEntryOf(name, session.counter !== 0);
    if (entry === undefined) return;
    const secretKey = keyOf(this.#tree.session(session)?.secretHash ?? new Uint8Array());
    entries.add({ name, number: entry.number, czxid, session, secretKey });
  }

  #onChange(position: number): void {
    const view = this.#view;
    this.#source.read(position, view);
    if (!view.isEphemeral) return;
    const { path } = view;
    const queue = this.#queues.get(path.slice(0, path.lastIndexOf('/')));
    if (queue === undefined) return;
    // A slice of `path` would keep the whole path in memory.
    const { pathBytes } = view;
    const name = decoder.decode(pathBytes.subarray(pathBytes.lastIndexOf(SLASH) + 1));
    if (view.type === 'created') return this.#addChild(queue, name, view.stat);
    const entry = queue.entries.named(name);
    if (entry === undefined) return;
    if (view.type === 'set') return this.#onWrite(queue, entry.number);
    if (view.type !== 'deleted') return;
    queue.entries.delete(entry);
    this.#shortened.add(queue);
    this.#notify(queue, entry.number, false);
  }

  #wasWritten({ lock, name, czxid }: TurnWaiter): boolean {
    const found = this.#tree.exists(`${lock}/${name}`);
    return found.kind === 'exists' && found.stat !== undefined && !sameZxid(found.stat.mzxid, czxid);
  }

  #onWrite({ waiters }: Queue, number: number): void {
    for (const waiter of waiters.get(number) ?? []) {
      if (waiter.endsOnWrite !== true) continue;
      this.remove(waiter);
      waiter.onTurn(false);
    }
  }

  #notifyFirst(queue: Queue): void {
    const { first } = queue.entries;
    if (first !== undefined) this.#notify(queue, first.number, true);
    this.#forgetIfUncontended(queue);
  }

  #notify({ waiters }: Queue, number: number, isFirst: boolean): void {
    for (const waiter of waiters.get(number) ?? []) {
      this.remove(waiter);
      waiter.onTurn(isFirst);
    }
  }

  /** Most locks have no waiter, and reading one child again is cheaper than keeping it. */
  #forgetIfUncontended(queue: Queue): void {
    if (queue.cursor === undefined && queue.entries.size <= 1) this.#forget(queue);
  }

  #sweep(): void {
    const nowMs = performance.now();
    if (nowMs < this.#sweepAtMs) return;
    this.#sweepAtMs = nowMs + SWEEP_INTERVAL_MS;
    let bytes = 0;
    for (const { lock, entries } of this.#queues.values()) bytes += bytesOf(lock) + entries.bytes;
    const idleMs = bytes > this.#bytesMax ? SWEEP_INTERVAL_MS : IDLE_MS;
    for (const queue of this.#queues.values())
      if (queue.waiters.size === 0 && nowMs - queue.usedAtMs > idleMs) this.#forget(queue);
  }

  #forget(queue: Queue): void {
    for (const number of queue.waiters.keys()) this.#notify(queue, number, false);
    this.#queues.delete(queue.lock);
  }
}

/** Whether this very entry exists. A lock that is deleted and created again reuses the names. */
export function isQueued(tree: Pick<Tree, 'exists'>, { path, czxid }: Pick<Entry, 'path' | 'czxid'>): boolean {
  const found = tree.exists(path);
  return found.kind === 'exists' && found.stat !== undefined && sameZxid(found.stat.czxid, czxid);
}

/** A hash does not reveal its secret, so looking it up need not take constant time. */
function keyOf(secretHash: Uint8Array): string {
  return Buffer.from(secretHash).toString('latin1');
}
