/**
 * The znodes of a semaphore: a waiting session has an entry in `PATH/queue`, and a holder has a
 * permit in `PATH/permits`.
 *
 * An entry is due once the entries ahead of it and the permits together are fewer than the limit.
 * One transaction then exchanges it for a permit. It need not be the first, so a dead entry
 * occupies one permit and blocks nobody else.
 *
 * Safety: of the holders at any time, consider the one whose entry was the newest. It has counted
 * each of the others as an entry or as a permit, because it read a state that contained its own
 * entry, and read the queue no later than the permits. Watches only decide when to count again.
 *
 * The transaction that creates an entry makes its first count, from the two parents' numbers of
 * children. Other children only make that sum too high, and a listing then decides.
 *
 * If the entry was the only child of the queue, its session may also take the other free permits of
 * that count, once, as extras. Each is conditional on the entry's czxid, which also identifies the
 * queue, and on the queue's cversion. Nobody else has then had an entry since the count, so nobody
 * has taken a permit, counted ours as one, or been passed. An extra thus equals a newest entry that
 * is due and exchanged at once. It is a transaction of its own, to have its own fencing token.
 *
 * Clients of 0.13 may share the path. They wait until their entry is the first, count the permits,
 * and create theirs before they delete the entry, so the same argument covers them. An exchange
 * must not `set` its entry, because they take that as the mark that it was the first.
 */
import { LOCK_ENTRY_PREFIX } from '@zkl/wire';
import { formatEntryName, SEMAPHORE_ENTRY_DATA } from '@zkl/wire/internal';
import type { Child, ChildrenPage } from '../../base/api/results.js';
import { isZklError, type ZklError } from '../../base/api/zkl-error.js';
import { IMPLICIT_CONTAINER } from '../../base/call-markers/implicit-container.js';
import { IGNORED_BY_HANDOVERS } from '../../base/call-markers/ignored-by-handovers.js';
import type { Session } from '../../client/api/session.js';
import { closedError } from '../../engine/work/shutdown-drain.js';
import { rewordError } from '../internal/reword-error.js';
import { RECIPE_CALL_OPTIONS } from '../internal/ownership/own-znode.js';
import { untilAborted } from '../internal/until-aborted.js';
import { AFTER_DIGITS, contenderOf } from '../lock-queue/entries-ahead.js';
import { countContenders } from '../lock-queue/queue-front.js';
import { addEntry, createdEntryOf, createEntry, type OwnEntry, type EntryOptions } from '../lock-queue/create-entry.js';

/** Leads from the path of a semaphore to the parent znode of its permits. */
export const PERMITS_SUFFIX = '/permits';
const PERMIT_PREFIX = 'permit-';
/** How many entries a waiter watches at most. */
const WATCHED_MAX = 16;
const PAGE_SIZE_MAX = 1_000;

/** Identifies a semaphore. */
export interface PermitQueueOptions {
  /** The application's call, for errors. */
  readonly call: string;
  readonly path: string;
  readonly permits: number;
}

/** What blocks an entry. */
export interface Count {
  readonly isDue: boolean;
  /** The entries ahead, oldest first. The list is complete if it is shorter than the limit. */
  readonly ahead: readonly string[];
  /** The zxid at which the count began. */
  readonly zxid: bigint;
}

interface Listing extends Omit<Count, 'isDue'> {
  /** The number of permits. Undefined if their parent znode has other children too. */
  readonly held: number | undefined;
}

type Taking = 'extra' | 'exchange' | 'exchangeAndJoin';

interface Taken {
  readonly permit: OwnEntry;
  /** The session's new entry, at the end of the queue. */
  readonly next?: OwnEntry;
}

/** The reads, watches and writes of one session on one semaphore. */
export class PermitQueue {
  readonly permitOptions: EntryOptions;
  readonly #entryOptions: EntryOptions;
  readonly #session: Session;
  readonly #permits: number;

  constructor(session: Session, { call, path, permits }: PermitQueueOptions) {
    const reads = [`${path}/queue`, path + PERMITS_SUFFIX] as const;
    this.permitOptions = { call, parentPath: reads[1], prefix: PERMIT_PREFIX };
    this.#entryOptions = { call, parentPath: reads[0], prefix: LOCK_ENTRY_PREFIX, data: SEMAPHORE_ENTRY_DATA, reads };
    this.#session = session;
    this.#permits = permits;
  }

  join(): Promise<OwnEntry | undefined> {
    return createEntry(this.#session, this.#entryOptions, false);
  }

  /** How many permits an entry may take by its first count, extras included. */
  allowance({ stats = [] }: OwnEntry): number {
    const [entries = Infinity, held = 0] = stats.map((stat) => stat?.numChildren);
    if (entries + held > this.#permits) return 0;
    return entries === 1 ? this.#permits - held : 1;
  }

  /**
   * Counts for an entry, or without one for a newcomer. Undefined if the entry was deleted.
   *
   * @param atLeast - Allows a local read of a state from this zxid on.
   */
  async count(own: OwnEntry | undefined, atLeast?: bigint): Promise<Count | undefined> {
    const listing = await this.#list(own, 0, this.#permits, atLeast);
    if (listing === undefined) return undefined;
    const held = listing.held ?? (await countContenders(this.#session, this.permitOptions.parentPath));
    return { ...listing, isDue: listing.ahead.length + held < this.#permits };
  }

  /**
   * Waits until an entry should count again, or until `woken` resolves.
   *
   * Near the front, that is after any deletion. Further back, it watches only the entries just
   * ahead, so that a release wakes a bounded number of sessions. If they are as many as the
   * permits, one of them must go before it is due. If they are fewer, they are due no later than
   * it, and any live one then takes its permit.
   */
  async untilChanged(own: OwnEntry, count: Count, woken: Promise<void>): Promise<void> {
    const wanted = Math.min(this.#permits, WATCHED_MAX);
    const nearest = count.ahead.length < this.#permits ? count.ahead : await this.#nearest(own, wanted, count.zxid);
    const queue = this.#entryOptions.parentPath;
    const options = { ...IGNORED_BY_HANDOVERS, types: ['deleted'], from: count.zxid } as const;
    const watches =
      nearest.length < wanted
        ? [queue, this.permitOptions.parentPath].map((path) =>
            this.#session.watch(path, { ...options, scope: 'children' }),
          )
        : nearest.slice(-wanted).map((name) => this.#session.watch(`${queue}/${name}`, options));
    try {
      const events = watches.map((watch) => watch[Symbol.asyncIterator]().next());
      const event = await untilAborted(Promise.race([woken, ...events]), this.#session.signal);
      if (event?.done === true) throw closedError();
    } finally {
      for (const watch of watches) watch.close();
    }
  }

  /**
   * Takes a permit for an entry that is due. Undefined if the entry is gone, or if the queue has
   * changed before an extra. A quota that has no space for the next entry does not make it fail.
   */
  async take(own: OwnEntry, data: string | undefined, kind: Taking): Promise<Taken | undefined> {
    const [permit, entry] = [{ ...this.permitOptions, data }, this.#entryOptions];
    try {
      const steps = this.#session.transaction().when(own.path, { czxid: own.czxid });
      if (kind === 'extra') steps.when(entry.parentPath, { cversion: own.stats![0]!.cversion });
      else steps.delete(own.path);
      addEntry(steps.create(permit.parentPath, null, { ...IMPLICIT_CONTAINER, ifAbsent: true }), permit);
      if (kind === 'exchangeAndJoin') addEntry(steps, entry);
      const result = await steps.otherwise().commit(RECIPE_CALL_OPTIONS);
      if (result.branch === 'else') return undefined;
      if (kind !== 'exchangeAndJoin') return { permit: createdEntryOf(result, permit) };
      return {
        permit: createdEntryOf(result, permit, undefined, -2 - entry.reads!.length),
        next: createdEntryOf(result, entry),
      };
    } catch (error) {
      if (kind === 'exchangeAndJoin' && isZklError(error, 'QUOTA_EXCEEDED')) return this.take(own, data, 'exchange');
      // The permit may exist although we never learned its name. Only a close can delete it.
      if (isZklError(error) && error.outcome === 'unknown') await this.#session.close();
      throw rewordError(permit.call!, error);
    }
  }

  /** Lists at least `wanted` entries just ahead of our own, if there are that many. */
  async #nearest(own: OwnEntry, wanted: number, atLeast: bigint): Promise<readonly string[]> {
    // Waiters that have given up leave gaps in the numbers.
    for (let span = 2 * wanted; ; span *= 4) {
      const listing = await this.#list(own, own.number - span, span, atLeast);
      if (listing === undefined) return [];
      if (listing.ahead.length >= wanted || span >= own.number) return listing.ahead;
    }
  }

  /**
   * Lists the entries ahead of our own from the number `first` on, until it has `enough`, and reads
   * the permits with the last page. Undefined if our entry was deleted.
   */
  async #list(
    own: OwnEntry | undefined,
    first: number,
    enough: number,
    atLeast: bigint | undefined,
  ): Promise<Listing | undefined> {
    const [queue, permits] = [this.#entryOptions.parentPath, this.permitOptions.parentPath];
    const pageSize = Math.min(enough + 1, PAGE_SIZE_MAX);
    const ahead: string[] = [];
    let startAfter = first > 0 ? formatEntryName(LOCK_ENTRY_PREFIX, first - 1) : LOCK_ENTRY_PREFIX;
    for (let seenAt = atLeast, startZxid: bigint | undefined; ;) {
      const { answers, zxid } = await this.#session.multiRead(
        [
          { exists: own?.path ?? queue },
          { children: queue, withStat: true, pageSize, startAfter },
          // Names are sorted, so these two find a child that is no permit without listing all.
          { children: permits, withStat: true, pageSize: 1 },
          { children: permits, pageSize: 1, startAfter: PERMIT_PREFIX + AFTER_DIGITS },
        ],
        seenAt === undefined ? RECIPE_CALL_OPTIONS : { ...RECIPE_CALL_OPTIONS, consistency: 'local', atLeast: seenAt },
      );
      startZxid ??= zxid;
      seenAt = zxid;
      const [found, ...listed] = answers;
      if (found.kind === 'failed') throw found.error;
      if (own !== undefined && found.stat?.czxid !== own.czxid) return undefined;
      const [entries, front, back] = [pageOf(listed[0]), pageOf(listed[1]), pageOf(listed[2])];
      const before = entries.children.filter(({ name }) => own === undefined || name < own.name);
      ahead.push(...before.filter((child) => contenderOf(child) !== undefined).map(({ name }) => name));
      if (!entries.more || before.length < entries.children.length || ahead.length >= enough) {
        const hasOnlyPermits = front.children.every(isPermit) && back.children.length === 0;
        return { ahead, zxid: startZxid, held: hasOnlyPermits ? (front.stat?.numChildren ?? 0) : undefined };
      }
      startAfter = before.at(-1)!.name;
    }
  }
}

function isPermit(child: Child): boolean {
  return contenderOf(child)?.prefix === PERMIT_PREFIX;
}

/** A missing parent znode counts as an empty one. */
function pageOf(
  answer: { readonly kind: 'children'; readonly page: ChildrenPage } | { readonly kind: 'failed'; error: ZklError },
): Pick<ChildrenPage, 'children' | 'more'> & Partial<Pick<ChildrenPage, 'stat'>> {
  if (answer.kind !== 'failed') return answer.page;
  if (answer.error.code !== 'NO_NODE') throw answer.error;
  return { children: [], more: false };
}
