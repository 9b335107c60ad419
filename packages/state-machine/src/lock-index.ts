import { compareZxids, type Stat } from '@zkl/wire';
import { nextEntryNumber } from '@zkl/wire/internal';
import type { ChangeHistory } from './history/change-history.ts';
import { ChangeView } from './history/change-view.ts';
import type { ZnodeStateMachine } from './znode-state-machine.ts';
import { conflictsAmong, UNKNOWN_KIND } from './locks/lock-kinds.ts';
import { classify, isJobQueue, matchesFilter, noteOf, semaphoreOf, type SemaphorePaths } from './locks/lock-names.ts';
import { LockQueue, type LockEntry } from './locks/lock-queue.ts';

/** Which locks {@link LockIndex.list} returns. */
export interface LockQuery {
  /** Only locks at or below this znode path are listed. */
  readonly path: string;
  /** Where to continue listing locks: the previous page's `next`, or `''` for the first page. */
  readonly cursor: string;
  readonly contended: boolean;
  readonly contains: string;
  /** Whether the queues of scheduled jobs below `path` are listed too. */
  readonly withJobs?: boolean;
  readonly locksMax: number;
  /** The number of holders, and of waiters, that are listed for each lock. */
  readonly entriesMax: number;
  /** Replaces `entriesMax` for the holders of a semaphore. */
  readonly permitsMax?: number;
  /** Whether the caller may read the part of a semaphore that lies outside of `path`. */
  readonly mayRead: (path: string) => boolean;
}

/** A lock with its first holders and waiters. */
export interface LockAnswer {
  readonly path: string;
  readonly holders: readonly LockEntry[];
  readonly waiters: readonly LockEntry[];
  readonly holderCount: number;
  readonly waiterCount: number;
  /** The kinds of lock on this path that do not all wait for each other. */
  readonly conflictingKinds?: string[];
  /** The largest limit that the waiters of a semaphore report, if any does. */
  readonly limit?: number;
  /** About how many calls those waiters have. */
  readonly waitingCalls?: number;
}

/** The limits on the work of one `advance` call. Each takes about a millisecond. */
const STEP_CHANGES = 16_384;
const STEP_EPHEMERALS = 64;
/** How many children of a new lock are searched for earlier entries of an unknown recipe. */
const SIBLINGS_MAX = 32;
/** The maximum total weight (see `weightOf`) of the locks that one page examines. */
const PAGE_WEIGHT_MAX = 20_000;
const PAGE_ENTRIES_MAX = 500;
/** How many entries of a semaphore are read for its backlog, and the weight of each read. */
const NOTES_MAX = 1_000;
const NOTE_WEIGHT = 4;
/**
 * The maximum total weight of all entries, which limits the memory of the index to about 100 MB.
 */
const WEIGHT_MAX = 250_000;
/**
 * An index that is too large is kept until it exceeds the limit by this factor. Dropping it at the
 * limit would make every listing scan the tree again, only to fail.
 */
const OVERSIZE_FACTOR = 1.25;

/**
 * The locks of the tree, sorted by path. The state machine knows nothing of this index, so writes
 * cost nothing extra. Its owner calls `advance` before each listing: the first calls scan the
 * ephemeral znodes, and later ones replay the change history. Adding and removing an entry are
 * idempotent, so the scan need not see one consistent state.
 */
export class LockIndex {
  readonly #state: Pick<ZnodeStateMachine, 'scanEphemerals' | 'exists' | 'get' | 'children'>;
  readonly #history: ChangeHistory;
  readonly #weightMax: number;
  readonly #view = new ChangeView();
  readonly #queues = new Map<string, LockQueue>();
  /** The same queues, by key. Inserting into it is cheaper than sorting it for each listing. */
  #sorted: LockQueue[] = [];
  #weight = 0;
  /** The position in the change history of the next change to replay. */
  #position = -1;
  /** The cursor of the scan of ephemeral znodes. Undefined once the scan is complete. */
  #scanCursor: number | undefined;

  constructor(
    state: Pick<ZnodeStateMachine, 'scanEphemerals' | 'exists' | 'get' | 'children'>,
    history: ChangeHistory,
    weightMax = WEIGHT_MAX,
  ) {
    this.#state = state;
    this.#history = history;
    this.#weightMax = weightMax;
  }

  /**
   * Updates the index by a limited amount of work.
   *
   * @param until - A position in the change history.
   * @returns `ready` once the index includes all changes before `until`.
   */
  advance(until: number): 'ready' | 'working' | 'tooLarge' {
    if (this.#position < this.#history.first || this.#weight > this.#weightMax * OVERSIZE_FACTOR) this.#restart();
    if (this.#replay() && this.#scanCursor !== undefined && this.#weight <= this.#weightMax) {
      const { nodes, next } = this.#state.scanEphemerals(this.#scanCursor, STEP_EPHEMERALS);
      for (const { path, stat } of nodes) this.#add(path, stat);
      this.#scanCursor = next;
    }
    if (this.#position < until) return 'working';
    if (this.#weight > this.#weightMax) return 'tooLarge';
    return this.#scanCursor === undefined ? 'ready' : 'working';
  }

  /** Returns one page. `next` is `''` after the last, and otherwise lies below `query.path`. */
  list(query: LockQuery): { readonly locks: readonly LockAnswer[]; readonly next: string } {
    const prefix = keyOf(query.path);
    const start = this.#firstFrom(query.cursor > prefix ? query.cursor : prefix);
    const locks: LockAnswer[] = [];
    let entries = 0;
    let examined = 0;
    for (let at = start; this.#sorted[at]?.key.startsWith(prefix) === true; at++) {
      const queue = this.#sorted[at]!;
      const semaphore = semaphoreOf(queue, this.#hasPermits);
      // A semaphore is listed with its permits. A cursor names its queue if it had none before.
      const isListedWithPermits =
        queue.path === semaphore?.queue &&
        queue.key !== query.cursor &&
        keyOf(semaphore.permits).startsWith(prefix) &&
        this.#hasPermits(semaphore.permits);
      if (isListedWithPermits) continue;
      examined += weightOf(queue.key);
      if (examined > PAGE_WEIGHT_MAX) return { locks, next: queue.key };
      if (!matchesFilter((semaphore ?? queue).path, query.contains)) continue;
      const lock = semaphore ? this.#describeSemaphore(semaphore, prefix, query) : this.#describe(queue, prefix, query);
      if (lock === undefined) continue;
      if (semaphore) examined += NOTE_WEIGHT * Math.min(lock.waiterCount, NOTES_MAX);
      entries += lock.holders.length + lock.waiters.length;
      if (locks.length === query.locksMax || (entries > PAGE_ENTRIES_MAX && locks.length > 0))
        return { locks, next: queue.key };
      locks.push(lock);
    }
    return { locks, next: '' };
  }

  #describe(queue: LockQueue, prefix: string, query: LockQuery): LockAnswer | undefined {
    const { holderCount } = queue;
    const waiterCount = queue.entries.size - holderCount;
    if (query.contended && waiterCount === 0) return undefined;
    const { path, sorted } = queue;
    // The instances of a healthy job queue forever, and many jobs would crowd out the real locks.
    if (query.withJobs !== true && queue.key !== prefix && isJobQueue(this.#state, path)) return undefined;
    const holders = sorted.slice(0, Math.min(holderCount, query.entriesMax));
    return {
      path,
      holders,
      waiters: sorted.slice(holderCount, holderCount + query.entriesMax),
      holderCount,
      waiterCount,
      conflictingKinds: conflictsAmong(queue.kinds),
    };
  }

  #describeSemaphore(semaphore: SemaphorePaths, prefix: string, query: LockQuery): LockAnswer | undefined {
    const { contended, entriesMax, mayRead } = query;
    const entriesAt = (path: string): readonly LockEntry[] =>
      (keyOf(path).startsWith(prefix) || mayRead(path) ? this.#queues.get(keyOf(path))?.sorted : undefined) ?? [];
    const waiting = entriesAt(semaphore.queue);
    if (contended && waiting.length === 0) return undefined;
    const permits = this.#hasPermits(semaphore.permits) ? entriesAt(semaphore.permits) : [];
    // Curator's first waiter creates its lease in advance, and then waits until it is valid.
    const newest = permits.at(-1);
    const isEarly =
      newest !== undefined &&
      /lease-\d+$/.test(newest.path) &&
      waiting[0] !== undefined &&
      compareZxids(waiting[0].session, newest.session) === 0 &&
      compareZxids(newest.czxid, waiting[0].czxid) > 0;
    const holderCount = permits.length - (isEarly ? 1 : 0);
    return {
      path: semaphore.path,
      holders: permits.slice(0, Math.min(holderCount, query.permitsMax ?? entriesMax)),
      waiters: waiting.slice(0, entriesMax).map((entry) => ({ ...entry, mode: 'permit' })),
      holderCount,
      waiterCount: waiting.length,
      ...this.#backlogOf(waiting),
    };
  }

  /** The entries that are not read are taken to have as many calls as those that are. */
  #backlogOf(waiting: readonly LockEntry[]): Pick<LockAnswer, 'limit' | 'waitingCalls'> {
    const read = waiting.slice(0, NOTES_MAX);
    // One write creates several entries for a session, which keeps only the first up to date.
    const firsts = read.filter(({ czxid }, at) => at === 0 || compareZxids(czxid, read[at - 1]!.czxid) !== 0);
    const notes = firsts.map(({ path }) => noteOf(this.#state, path));
    const limits = notes.flatMap((note) => note?.limit ?? []);
    if (limits.length === 0) return {};
    const calls = notes.reduce((sum, note) => sum + (note?.calls ?? 1), 0);
    const waitingCalls = Math.min(Math.round((calls * waiting.length) / read.length), 2 ** 32 - 1);
    return { limit: Math.max(...limits), waitingCalls };
  }

  #firstFrom(key: string): number {
    let low = 0;
    for (let high = this.#sorted.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#sorted[middle]!.key < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #restart(): void {
    this.#queues.clear();
    this.#sorted = [];
    this.#weight = 0;
    this.#position = this.#history.end;
    this.#scanCursor = 0;
  }

  /** Updates the lock index from a limited number of znode changes. False if more remain. */
  #replay(): boolean {
    const view = this.#view;
    const end = Math.min(this.#history.end, this.#position + STEP_CHANGES);
    for (let ephemerals = 0; this.#position < end && ephemerals < STEP_EPHEMERALS; this.#position++) {
      this.#history.read(this.#position, view);
      if (!view.isEphemeral || view.type === 'set') continue;
      ephemerals++;
      if (view.type === 'created') this.#add(view.path, view.stat);
      else this.#remove(view.path);
    }
    return this.#position === this.#history.end;
  }

  #add(path: string, { ephemeralOwner: session, czxid, ctimeMs }: Stat): void {
    const key = path.slice(0, path.lastIndexOf('/') + 1);
    const found = classify(this.#state, key.slice(0, -1), path.slice(key.length));
    if (found === undefined) return;
    const existing = this.#queues.get(key);
    if (found.kind === UNKNOWN_KIND && !(existing && this.#blocksLaterEntries(existing, found.sequence))) return;
    const queue = existing ?? new LockQueue(key);
    if (!queue.entries.has(path)) this.#weight += weightOf(path);
    queue.add({ path, ...found, mode: found.kind.mode, session, czxid, ctimeMs });
    if (existing !== undefined) return;
    this.#queues.set(key, queue);
    this.#sorted.splice(this.#firstFrom(key), 0, queue);
    if (found.sequence > 0) this.#addUnknownSiblings(queue);
  }

  /** These were skipped while their parent was not known to be a lock. */
  #addUnknownSiblings({ key, path }: LockQueue): void {
    const page = this.#state.children(path, { startAfter: '', limit: SIBLINGS_MAX, withStat: true });
    for (const { name, stat } of page.kind === 'error' ? [] : page.children) {
      const isEphemeral = stat!.ephemeralOwner.counter !== 0;
      if (isEphemeral && classify(this.#state, path, name)?.kind === UNKNOWN_KIND) this.#add(key + name, stat!);
    }
  }

  #blocksLaterEntries({ path, hasPermits }: LockQueue, sequence: number): boolean {
    const parent = this.#state.exists(path);
    return (
      !hasPermits && parent.kind === 'exists' && parent.stat !== undefined && sequence < nextEntryNumber(parent.stat)
    );
  }

  #remove(path: string): void {
    const queue = this.#queues.get(path.slice(0, path.lastIndexOf('/') + 1));
    if (queue?.entries.has(path) !== true) return;
    queue.delete(path);
    this.#weight -= weightOf(path);
    if (queue.kinds.some((kind) => kind !== UNKNOWN_KIND)) return;
    for (const unknown of queue.entries.keys()) this.#weight -= weightOf(unknown);
    this.#queues.delete(queue.key);
    this.#sorted.splice(this.#firstFrom(queue.key), 1);
  }

  readonly #hasPermits = (path: string): boolean => this.#queues.get(keyOf(path))?.hasPermits === true;
}

/**
 * The cost of storing or searching a path, in units of a short one. The tree stores a long parent
 * path once, but the index stores it with each entry.
 */
function weightOf(path: string): number {
  return Math.ceil(path.length / 256);
}

function keyOf(path: string): string {
  return path === '/' ? path : `${path}/`;
}
