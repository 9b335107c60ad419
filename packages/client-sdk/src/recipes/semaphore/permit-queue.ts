/**
 * The znodes of a semaphore: one in `PATH/permits` for each permit that is held, and one entry in
 * `PATH/queue` for each permit that a session asks for now. One transaction creates a session's
 * entries in a row, so that two calls never wait for each other with a part of their weight.
 *
 * An entry is due once the entries ahead of it and the permits together are fewer than the limit.
 * One transaction then exchanges the entries of a call for permits. They need not be the first, so
 * a dead entry occupies one permit and blocks nobody else.
 *
 * Safety: of the permits at any time, consider the one whose entry was the newest. It has counted
 * each of the others as an entry or as a permit, because it read a state that contained its own
 * entry, and read the queue no later than the permits. Watches only decide when to count again.
 * A stored limit is read together with the permits, and the exchange is conditional on its mzxid.
 * So the same holds for the newest entry that was exchanged since the limit changed.
 *
 * The transaction that creates an entry makes its first count, from the two parents' numbers of
 * children. Other children only make that sum too high, and a listing then decides.
 *
 * If a session was alone in the queue, it may also take the spare permits of that count, once, as
 * extras. Each is conditional on the entry's czxid, which also identifies the queue, and on the
 * queue's cversion. Nobody else has then had an entry since the count, so nobody has taken a
 * permit, counted ours as one, or been passed. An extra thus equals a newest entry that is due and
 * exchanged at once. It is a transaction of its own, to have its own fencing token.
 *
 * Clients of 0.14 obey the same rules, and so rely on others to count their entries. Those of 0.13
 * wait until their entry is the first, count the permits, and create theirs before they delete the
 * entry, so the same argument covers them. An exchange must not `set` its entry, because they take
 * that as the mark that it was the first.
 */
import { LOCK_ENTRY_PREFIX } from '@zkl/wire';
import { formatEntryName, nextEntryNumber } from '@zkl/wire/internal';
import type { Child, Stat } from '../../base/api/results.ts';
import { isZklError } from '../../base/api/zkl-error.ts';
import { IMPLICIT_CONTAINER } from '../../base/call-markers/implicit-container.ts';
import { IGNORED_BY_HANDOVERS } from '../../base/call-markers/ignored-by-handovers.ts';
import type { Session } from '../../client/api/session.ts';
import { closedError } from '../../engine/work/shutdown-drain.ts';
import { rewordError } from '../internal/reword-error.ts';
import { RECIPE_CALL_OPTIONS } from '../internal/ownership/own-znode.ts';
import { untilAborted } from '../internal/until-aborted.ts';
import { AFTER_DIGITS, contenderOf, pageOf } from '../lock-queue/entries-ahead.ts';
import { listContenders } from '../lock-queue/queue-front.ts';
import { addEntry, createdEntryOf, createEntry, type OwnEntry, type EntryOptions } from '../lock-queue/create-entry.ts';
import type { Permits } from './limit.ts';
import { StoredLimit } from './stored-limit.ts';

/** Leads from the path of a semaphore to the parent znode of its permits. */
export const PERMITS_SUFFIX = '/permits';
const PERMIT_PREFIX = 'permit-';
/** How many sessions ahead of it a waiter watches at most. */
const WATCHED_MAX = 16;
const PAGE_SIZE_MAX = 1_000;

/** Identifies a semaphore. */
export interface PermitQueueOptions {
  /** The application's call, for errors. */
  readonly call: string;
  readonly path: string;
  readonly permits: Permits;
}

/** What a session may take. */
export interface Count {
  readonly limit: number;
  /** The mzxid of the path, if the limit is stored there. */
  readonly limitAt: bigint | undefined;
  /** How many of the session's entries are due, if it has that many. */
  readonly due: number;
  /** The free permits that no entry asks for. */
  readonly spare: number;
  /** The cversion of the queue, if it had only the session's entries. */
  readonly aloneAt: number | undefined;
  /** The entries ahead, oldest first. The list is complete if it is shorter than the limit. */
  readonly ahead: readonly Child[];
  /** The zxid at which the count began. */
  readonly zxid: bigint;
}

interface Listing extends Pick<Count, 'limit' | 'limitAt' | 'ahead' | 'zxid'> {
  readonly queue: Stat | undefined;
  readonly permits: Stat | undefined;
  /** The parent znode of the permits has no other children. */
  readonly hasOnlyPermits: boolean;
  /** The oldest permit from the number `Front.next` on. */
  readonly later: Child | undefined;
}

/** The count in which an entry was first seen at the front of the queue. */
interface Front extends Pick<Count, 'limitAt' | 'zxid'> {
  readonly entry: OwnEntry;
  /** The number of the next permit. */
  readonly next: number;
}

/** The entries to add at the end of the queue. */
export interface Join {
  readonly count: number;
  readonly data: string;
}

/** The permits of one call. */
export interface Taking {
  readonly weight: number;
  readonly data: string | undefined;
  /** The entries to exchange. For an extra, they are only a condition. */
  readonly entries: readonly OwnEntry[];
  readonly isExtra: boolean;
  readonly join?: Join | undefined;
}

interface Taken {
  readonly permits: OwnEntry[];
  /** The session's new entries, at the end of the queue. */
  readonly joined: OwnEntry[] | undefined;
}

/** The reads, watches and writes of one session on one semaphore. */
export class PermitQueue {
  readonly permitOptions: EntryOptions;
  /** Undefined if the calls pass a number. */
  readonly stored: StoredLimit | undefined;
  readonly #entryOptions: EntryOptions;
  readonly #session: Session;
  readonly #path: string;
  #front: Front | undefined;

  constructor(session: Session, { call, path, permits }: PermitQueueOptions) {
    this.stored = typeof permits === 'number' ? undefined : new StoredLimit(session, path);
    const reads = [`${path}/queue`, path + PERMITS_SUFFIX, ...(this.stored ? [path] : [])] as const;
    this.permitOptions = { call, parentPath: reads[1], prefix: PERMIT_PREFIX };
    this.#entryOptions = { call, parentPath: reads[0], prefix: LOCK_ENTRY_PREFIX, reads };
    this.#session = session;
    this.#path = path;
  }

  async join(join: Join): Promise<OwnEntry[]> {
    const options = { ...this.#entryOptions, ...join };
    return rowOf((await createEntry(this.#session, options, false))!, options);
  }

  /**
   * The count that a join has made. Undefined if the stored limit must be read first.
   *
   * @param given - The limit, unless another is stored.
   */
  firstCount(entries: readonly OwnEntry[], given: number): Count | undefined {
    const { stats: [queue, permits, path] = [], czxid: zxid } = entries[0]!;
    if (this.stored?.updateFromStat(path, zxid) === false) return undefined;
    const limit = this.stored?.value ?? given;
    const spare = limit - queue!.numChildren - (permits?.numChildren ?? 0);
    const aloneAt = queue!.numChildren === entries.length ? queue!.cversion : undefined;
    return { limit, limitAt: path?.mzxid, due: spare + entries.length, spare, aloneAt, ahead: [], zxid };
  }

  /**
   * Counts for entries, or without any for a newcomer. Undefined if the first was deleted.
   *
   * A session that has only calls from before a raise never learns the larger number. But whoever
   * passes the first entry has counted all entries of its session, so those are due from then on.
   *
   * @param atLeast - Allows a local read of a state from this zxid on.
   */
  async count(entries: readonly OwnEntry[], given: number, atLeast?: bigint): Promise<Count | undefined> {
    const [own, { length }] = [entries[0], entries];
    const listing = await this.#list(own, 0, () => this.stored?.value ?? given, atLeast);
    if (listing === undefined) return undefined;
    const { limit, limitAt, ahead, zxid, queue, permits, later } = listing;
    const held = listing.hasOnlyPermits
      ? (permits?.numChildren ?? 0)
      : (await listContenders(this.#session, this.permitOptions.parentPath, RECIPE_CALL_OPTIONS)).length;
    const free = limit - held;
    const spare = free - (queue?.numChildren ?? 0);
    const aloneAt = queue?.numChildren === length ? queue.cversion : undefined;
    const count = { limit, limitAt, due: free - ahead.length, spare, aloneAt, ahead, zxid };
    if (own === undefined || ahead.length > 0 || limit === 0 || this.stored?.value !== undefined) return count;
    if (this.#front?.entry !== own || this.#front.limitAt !== limitAt)
      this.#front = { entry: own, next: permits === undefined ? 0 : nextEntryNumber(permits), limitAt, zxid };
    else if (later !== undefined && later.stat!.czxid > this.#front.zxid) return { ...count, due: length };
    return count;
  }

  /**
   * Waits until a session should count again, or until `woken` resolves.
   *
   * Near the front, that is after any deletion. Further back, it watches only the sessions just
   * ahead, so that a release wakes a bounded number of them. If they are as many as the permits,
   * one of them must go before it is due. If they are fewer, they are due no later than it, and any
   * live one then takes its permit.
   */
  async untilChanged(own: OwnEntry, count: Count, woken: Promise<void>): Promise<void> {
    const wanted = Math.min(count.limit, WATCHED_MAX);
    const isListed = wanted === 0 || count.ahead.length < count.limit;
    const nearest = isListed ? onePerJoin(count.ahead) : await this.#nearest(own, wanted, count.zxid);
    const queue = this.#entryOptions.parentPath;
    const from = { ...IGNORED_BY_HANDOVERS, from: count.zxid };
    const options = { ...from, types: ['deleted'] } as const;
    const watches =
      nearest.length < wanted
        ? [queue, this.permitOptions.parentPath].map((path) =>
            this.#session.watch(path, { ...options, scope: 'children' }),
          )
        : nearest.slice(nearest.length - wanted).map((name) => this.#session.watch(`${queue}/${name}`, options));
    if (this.stored !== undefined) watches.push(this.#session.watch(this.#path, from));
    try {
      const events = watches.map((watch) => watch[Symbol.asyncIterator]().next());
      const event = await untilAborted(Promise.race([woken, ...events]), this.#session.signal);
      if (event?.done === true) throw closedError();
    } finally {
      for (const watch of watches) watch.close();
    }
  }

  /**
   * Takes permits that are due. Undefined if an entry is gone, or if the queue has changed before
   * an extra. A join that exceeds a quota, or makes the request too large, does not make it fail.
   */
  async take(taking: Taking, count: Count): Promise<Taken | 'limitChanged' | undefined> {
    const { weight, data, entries, join } = taking;
    const { limitAt, aloneAt } = count;
    const permit = { ...this.permitOptions, data, count: weight };
    const entry = join && { ...this.#entryOptions, ...join };
    // If the first entry's exchange fails, the next passes it without having counted the rest.
    this.#front = undefined;
    try {
      const steps = this.#session.transaction();
      for (const { path, czxid } of entries) steps.when(path, { czxid });
      if (limitAt !== undefined) steps.when(this.#path, { mzxid: limitAt });
      if (taking.isExtra) steps.when(this.#entryOptions.parentPath, { cversion: aloneAt! });
      else for (const { path } of entries) steps.delete(path);
      addEntry(steps.create(permit.parentPath, null, { ...IMPLICIT_CONTAINER, ifAbsent: true }), permit);
      if (entry !== undefined) addEntry(steps, entry);
      steps.otherwise();
      if (limitAt !== undefined) steps.exists(this.#path);
      const result = await steps.commit(RECIPE_CALL_OPTIONS);
      const [found] = result.results;
      if (result.branch === 'else')
        return found?.kind === 'existed' && found.stat?.mzxid !== limitAt ? 'limitChanged' : undefined;
      const at = entry === undefined ? -1 : -1 - entry.count - entry.reads!.length;
      const permits = rowOf(createdEntryOf(result, permit, undefined, at), permit);
      return { permits, joined: entry && rowOf(createdEntryOf(result, entry), entry) };
    } catch (error) {
      const isRefused = isZklError(error) && error.outcome === 'rejected';
      if (join !== undefined && isRefused && (join.count > 1 || error.code === 'QUOTA_EXCEEDED'))
        return this.take({ ...taking, join: undefined }, count);
      // The permit may exist although we never learned its name. Only a close can delete it.
      if (isZklError(error) && error.outcome === 'unknown') await this.#session.close();
      throw rewordError(permit.call!, error);
    }
  }

  /** Whether all permits are older than an entry, and belong to sessions that wait for more. */
  async isStuck(own: OwnEntry): Promise<boolean> {
    const page = { withStat: true, pageSize: PAGE_SIZE_MAX };
    const { answers } = await this.#session.multiRead(
      [
        { children: this.#entryOptions.parentPath, ...page },
        { children: this.permitOptions.parentPath, ...page },
      ],
      RECIPE_CALL_OPTIONS,
    );
    const waiting = new Set(pageOf(answers[0]).children.map(({ stat }) => stat!.ephemeralOwner));
    const permits = pageOf(answers[1]).children.filter(isPermit);
    return permits.every(({ stat }) => stat!.czxid <= own.czxid && waiting.has(stat!.ephemeralOwner));
  }

  /** Names an entry of at least `wanted` sessions just ahead of our own, if there are that many. */
  async #nearest(own: OwnEntry, wanted: number, atLeast: bigint): Promise<readonly string[]> {
    // Waiters that have given up leave gaps in the numbers.
    for (let span = 2 * wanted; ; span *= 4) {
      const listing = await this.#list(own, own.number - span, () => span, atLeast);
      if (listing === undefined) return [];
      const names = onePerJoin(listing.ahead);
      if (names.length >= wanted || span >= own.number) return names;
    }
  }

  /**
   * Lists the entries ahead of our own from the number `first` on, until it has `enough`, and reads
   * the permits and a stored limit with the last page. Undefined if our entry was deleted.
   */
  async #list(
    own: OwnEntry | undefined,
    first: number,
    enough: () => number,
    atLeast: bigint | undefined,
  ): Promise<Listing | undefined> {
    const [queue, permits] = [this.#entryOptions.parentPath, this.permitOptions.parentPath];
    const next = this.#front?.entry === own ? this.#front?.next : undefined;
    const passing = next ? formatEntryName(PERMIT_PREFIX, next - 1) : PERMIT_PREFIX;
    const ahead: Child[] = [];
    let startAfter = first > 0 ? formatEntryName(LOCK_ENTRY_PREFIX, first - 1) : LOCK_ENTRY_PREFIX;
    for (let seenAt = atLeast, startZxid: bigint | undefined; ;) {
      const { answers, zxid } = await this.#session.multiRead(
        [
          { exists: own?.path ?? queue },
          { children: queue, withStat: true, pageSize: Math.min(enough() + 1, PAGE_SIZE_MAX), startAfter },
          // Names are sorted, so these two find a child that is no permit without listing all.
          { children: permits, withStat: true, pageSize: 1 },
          { children: permits, pageSize: 1, startAfter: PERMIT_PREFIX + AFTER_DIGITS },
          ...(next === undefined ? [] : [{ children: permits, withStat: true, pageSize: 1, startAfter: passing }]),
          ...(this.stored === undefined ? [] : [{ get: this.#path }]),
        ],
        seenAt === undefined ? RECIPE_CALL_OPTIONS : { ...RECIPE_CALL_OPTIONS, consistency: 'local', atLeast: seenAt },
      );
      startZxid ??= zxid;
      seenAt = zxid;
      const [found, queued, lowest, highest, ...optional] = answers;
      if (found.kind === 'failed') throw found.error;
      if (own !== undefined && found.stat?.czxid !== own.czxid) return undefined;
      const [entries, front, back] = [pageOf(queued), pageOf(lowest), pageOf(highest)];
      for (const answer of optional)
        if (answer.kind === 'failed' && answer.error.code !== 'NO_NODE') throw answer.error;
      const node = optional.find((answer) => answer.kind === 'node')?.node;
      if (this.stored !== undefined) await this.stored.update(node, zxid);
      const before = entries.children.filter(({ name }) => own === undefined || name < own.name);
      ahead.push(...before.filter((child) => contenderOf(child) !== undefined));
      if (!entries.more || before.length < entries.children.length || ahead.length >= enough()) {
        return {
          ...{ limit: enough(), limitAt: node?.stat.mzxid, ahead, zxid: startZxid },
          ...{ queue: entries.stat, permits: front.stat },
          hasOnlyPermits: front.children.every(isPermit) && back.children.length === 0,
          later: optional.find((answer) => answer.kind === 'children')?.page.children.find(isPermit),
        };
      }
      startAfter = before.at(-1)!.name;
    }
  }
}

/** The znodes that one transaction has created in a row, given the last. */
function rowOf(last: OwnEntry, { parentPath, prefix, count = 1 }: EntryOptions): OwnEntry[] {
  return Array.from({ length: count }, (_, at) => {
    const number = last.number - count + 1 + at;
    const name = formatEntryName(prefix, number);
    return { ...last, name, number, path: `${parentPath}/${name}` };
  });
}

/** The name of the last entry of each join. */
function onePerJoin(entries: readonly Child[]): string[] {
  return [...new Map(entries.map(({ name, stat }) => [stat!.czxid, name])).values()];
}

function isPermit(child: Child): boolean {
  return contenderOf(child)?.prefix === PERMIT_PREFIX;
}
