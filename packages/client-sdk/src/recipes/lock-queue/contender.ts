import { LOCK_ENTRY_PREFIX } from '@zkl/wire';
import { isZklError, makeError } from '../../base/api/zkl-error.ts';
import { joinSignals } from '../../base/signals/join-signals.ts';
import { toBigint } from '../../base/zxid.ts';
import type { HandoverOptions } from '../../engine/handover.ts';
import type { Turn } from '../../engine/stream/connection/stream-lock-waiters.ts';
import type { Session } from '../../client/api/session.ts';
import { SessionHolding, type AcquireOptions } from '../internal/ownership/holding.ts';
import { observedHolding, observedWait } from './lock-telemetry.ts';
import {
  releaseZnode,
  releaseZnodes,
  RECIPE_CALL_OPTIONS,
  sendNow,
  type OwnZnode,
} from '../internal/ownership/own-znode.ts';
import { DeletionWatch, type OnLoss, type SetListener } from '../internal/ownership/deletion-watch.ts';
import { QUEUE_PAGE_SIZE, EntriesAhead, type Ahead } from './entries-ahead.ts';
import { cancelEarlier } from './cancel-lock.ts';
import { EntryCancellation } from './entry-cancellation.ts';
import type { Preemption } from './preemption.ts';
import { readFront, type Front } from './queue-front.ts';
import { trackHolder, trackWait, type HolderKind } from './self-deadlock.ts';
import { createEntry, type OwnEntry, type EntryOptions } from './create-entry.ts';
import { waitLimitOf, untilAborted } from '../internal/until-aborted.ts';
import { closedError } from '../../engine/work/shutdown-drain.ts';
import { IGNORED_BY_HANDOVERS } from '../../base/call-markers/ignored-by-handovers.ts';
import { diagnosticsOf, drainOf } from '../internal/internals-of.ts';
import { afterHandovers, handOver, takeOver } from '../internal/handover.ts';

/** The queue to join, and the entries to wait for. */
export interface QueueOptions extends EntryOptions {
  /**
   * Whether earlier entries with this name prefix block this contender. Default: all earlier
   * entries do.
   */
  readonly waitsFor?: ((prefix: string) => boolean) | undefined;
  /** Set if this is a lock of the application, and not a part of another recipe. */
  readonly holder?: HolderKind | undefined;
  /** The queue only orders the waiters of a recipe, so its front receives no work. */
  readonly isInternal?: boolean | undefined;
  /**
   * The caller checks that its entry still exists before it acts as the first. The wait then needs
   * one watch instead of two, and `untilFree` may be true for an entry that was deleted.
   */
  readonly checksOwnEntry?: boolean | undefined;
  /** The holder's further permits, which are watched and deleted with the entry. */
  readonly others?: readonly OwnZnode[] | undefined;
  /** Others may ask the owner to stop. Its recipe must then not write to the entry itself. */
  readonly isCancellable?: boolean | undefined;
  /** Set if the call cancels all earlier entries. */
  readonly preemption?: Preemption | undefined;
}

/** The result of waiting for the blocking entry. */
type End =
  /** It was deleted, with the mark which says that no entry was ahead of it. */
  | 'wasFirst'
  | 'isGone'
  /** No deletion event was received, so it may still exist. */
  | 'isUnknown';

/**
 * One entry in a queue of ephemeral sequential znodes, as in ZooKeeper's lock recipe. Entries are
 * served in order, and a release wakes only the next waiter.
 *
 * The waiter of an exclusive lock asks its server, together with the join, to report when its entry
 * is the first. If the server cannot, or the connection is lost, the waiter watches the entry that
 * blocks it, as do all other kinds of entries. The rest of this comment describes that case.
 *
 * Stale reads are safe: entries are only added at the end of the queue, and never come back once
 * deleted. Any state that contains our entry therefore contains every entry that can ever block it,
 * and once no entry blocks ours, none ever will.
 *
 * Cost: one write to join, which also creates the parent znode if needed and reports whether the
 * queue was empty, and one write to leave. A waiter is usually blocked by the entry with the
 * preceding sequence number. It watches that entry right away, and lists the queue only if the
 * entry does not exist.
 *
 * A handover needs no read. A contender that had to wait and then reached the front sets its entry
 * in the same transaction that deletes it, so the deletion event has `mzxid` equal to its own zxid.
 * This mark tells the successor that no entry was ahead of the deleted one. After an unmarked
 * deletion, such as by a client that does not use the mark, the successor lists the queue.
 *
 * While waiting, a contender also watches its own entry: if another client deletes it, the
 * contender must not conclude that it has reached the front.
 */
export class Contender implements OwnZnode, SetListener {
  readonly #session: Session;
  readonly #options: QueueOptions;
  /** Undefined if the queue was empty, because that entry never waits. */
  readonly #ahead: EntriesAhead | undefined;
  readonly path: string;
  /** The zxid that created the entry. It increases from holder to holder: the fencing token. */
  readonly czxid: bigint;
  /** The length of the queue before this entry was added. */
  readonly countBefore: number;
  readonly #turn: Turn | undefined;
  /** The zxid of a state in which this entry existed. */
  #seenAt: bigint;
  /** No entry is ahead of this one. Once true, it stays true. */
  #isFirst: boolean;
  /** This entry has waited, so the entries behind it may have seen others ahead of it. */
  #hasWaited = false;
  /** The watch on this contender's own entry, started when it first has to wait. */
  #deletionWatch: DeletionWatch | undefined;
  /** Created when the entry is written to, which most entries never are. */
  #cancellation: EntryCancellation | undefined;
  /** What a cancellation aborts: the wait for the lock, and later its holding. */
  #cancelTarget: AbortController | SessionHolding | undefined;
  /** The entry was reported as free, and has been neither held nor left since. */
  #mayHold = false;
  #holding: SessionHolding | undefined;

  constructor(session: Session, queueOptions: QueueOptions, own: OwnEntry) {
    this.#session = session;
    this.#options = queueOptions;
    this.path = own.path;
    this.czxid = own.czxid;
    this.#seenAt = own.czxid;
    this.countBefore = own.countBefore;
    this.#isFirst = own.countBefore === 0;
    if (this.#isFirst) return;
    this.#turn = own.turn;
    this.#ahead = new EntriesAhead(session, queueOptions.parentPath, own, queueOptions.waitsFor);
  }

  /**
   * Adds an entry to the queue. If the signal is aborted first, the entry is deleted as soon as its
   * name is known, so that it does not block other contenders.
   *
   * @param mayAwaitTurn - The entry is one of an exclusive lock, and `untilFree` will be called.
   * @param seen - Join only if the queue is still as in this read; otherwise return undefined.
   */
  static join(
    session: Session,
    queueOptions: QueueOptions,
    signal: AbortSignal | undefined,
    mayAwaitTurn?: boolean,
  ): Promise<Contender>;
  static join(
    session: Session,
    queueOptions: QueueOptions,
    signal: AbortSignal | undefined,
    mayAwaitTurn: false,
    seen: Front | undefined,
  ): Promise<Contender | undefined>;
  static async join(
    session: Session,
    queueOptions: QueueOptions,
    signal: AbortSignal | undefined,
    mayAwaitTurn = false,
    seen?: Front,
  ): Promise<Contender | undefined> {
    signal?.throwIfAborted();
    const creation = createEntry(session, queueOptions, mayAwaitTurn, seen);
    try {
      const own = await untilAborted(creation, signal);
      return own && new Contender(session, queueOptions, own);
    } catch (error) {
      creation.then((late) => late && releaseZnode(session, late)).catch(() => undefined);
      throw error;
    }
  }

  /** Whether no entry blocks this one. Undefined if another client has deleted this entry. */
  async isFree(): Promise<boolean | undefined> {
    if (this.#isFirst) return (this.#mayHold = true);
    const ahead = await this.#readQueue();
    return ahead === undefined ? undefined : (this.#mayHold = ahead.blocker === undefined);
  }

  /** Waits until no entry blocks this one. False if another client deleted this entry meanwhile. */
  async untilFree(signal: AbortSignal | undefined): Promise<boolean> {
    if (!this.#isFirst && !(await this.#untilUnblocked(signal))) {
      this.#cancellation?.watch.close();
      return false;
    }
    const catchingUp = this.#options.isInternal
      ? undefined
      : takeOver(this.#session, this.#options.parentPath, { signal });
    if (catchingUp !== undefined) await catchingUp;
    if (this.#cancellation?.watch.checking !== undefined) await this.#throwIfCancelled(signal);
    return (this.#mayHold = true);
  }

  async #untilUnblocked(signal: AbortSignal | undefined): Promise<boolean> {
    const { parentPath, holder } = this.#options;
    using _ = holder === undefined ? undefined : trackWait(this.#session, parentPath);
    if (this.#turn !== undefined) await this.#untilTurn(this.#turn, signal);
    return this.#isFirst || (await this.#followQueue(signal));
  }

  async #followQueue(given: AbortSignal | undefined): Promise<boolean> {
    const { parentPath, preemption, isCancellable } = this.#options;
    const cancelled = isCancellable ? new AbortController() : undefined;
    this.#cancelTarget = cancelled;
    using stop = cancelled && joinSignals([given, cancelled.signal]);
    const signal = stop?.signal ?? given;
    if (preemption !== undefined) {
      this.#watchOwnEntry();
      await untilAborted(cancelEarlier(this.#session, parentPath, this.czxid, signal), signal);
    }
    // A lost connection brings all its waiters here at once. If each of them listed a long queue,
    // the session's other calls would wait for seconds behind those reads.
    let triesGuess = this.#turn !== undefined && this.countBefore >= QUEUE_PAGE_SIZE;
    while (!this.#isFirst) {
      const guess = this.#hasWaited ? undefined : this.#ahead!.guess(this.countBefore);
      this.#hasWaited = true;
      const ahead = guess ?? (await untilAborted(this.#readQueue(triesGuess), signal));
      triesGuess = false;
      if (ahead === undefined) return false;
      if (this.#cancellation?.watch.checking !== undefined) await this.#throwIfCancelled(signal);
      const { blocker, isNext, isSecond } = ahead;
      if (blocker === undefined) return true;
      // Watch our own entry first, so that if both entries are deleted, its event arrives first.
      if (this.#options.checksOwnEntry !== true) this.#watchOwnEntry();
      const end = await this.#untilDeleted(`${parentPath}/${blocker.name}`, ahead.zxid, ahead === guess, signal);
      this.#session.signal.throwIfAborted();
      if (this.#deletionWatch?.failure !== undefined) throw this.#deletionWatch.failure;
      if (this.#deletionWatch?.isKnown === true) return false;
      if (end === 'isUnknown' || (end === 'isGone' && !isSecond)) continue;
      this.#isFirst = isNext;
      return true;
    }
    return true;
  }

  /**
   * Returns the {@link SessionHolding} of an entry that nothing blocks.
   *
   * @param stop - Aborts its signal during a shutdown. Default: the signal for its kind of holder.
   * @param listener - Needs `checksOwnEntry`, without which the wait has already started the watch.
   */
  hold(stop?: AbortSignal, listener?: SetListener): SessionHolding {
    const diagnostics = diagnosticsOf(this.#session);
    if (!diagnostics.assert(this.#mayHold, 'an entry is held once, when nothing blocks it')) throw diagnostics.failure!;
    this.#mayHold = false;
    const follow = (callback: OnLoss): (() => void) => {
      // A turn does not say that the entry is untouched, and the watch starts only from there.
      if (this.#turn !== undefined && !this.#hasWaited) this.onSet(this.#seenAt);
      const stop = this.#watchOwnEntry(listener).subscribe(callback);
      const others = this.#options.others?.map((own) => new DeletionWatch(this.#session, own, own.czxid));
      const stops = others?.map((watch) => watch.subscribe(callback));
      return stops === undefined ? stop : () => [stop, ...stops].forEach((each) => each());
    };
    const { parentPath, holder } = this.#options;
    const leave = (handover: HandoverOptions | undefined): Promise<void> =>
      handover ? handOver(this.#session, parentPath, () => this.leave(), handover) : this.leave();
    const shutdown = stop ?? drainOf(this.#session).workSignal(holder === 'function' ? 'function' : 'open-ended');
    const holding = new SessionHolding(this.#session, this.czxid, leave, follow, shutdown);
    if (holder !== undefined) holding.onStop(trackHolder(this.#session, parentPath, holder));
    this.#cancelTarget = holding;
    if (this.#cancellation?.reason !== undefined) holding.abort(this.#cancellation.reason);
    if (holder === 'handle') holding.asHandle(parentPath);
    return (this.#holding = observedHolding(this.#session, parentPath, holding));
  }

  onSet(mzxid: bigint): void {
    if (this.#options.isCancellable !== true || mzxid <= this.czxid) return;
    const abort = (reason: Error): void => this.#cancelTarget?.abort(reason);
    this.#cancellation ??= new EntryCancellation(this.#session, this, this.#options, abort);
    this.#cancellation.watch.onSet(mzxid);
  }

  /** Deletes the entry. Does nothing if it is already gone. */
  leave(): Promise<void> {
    const isHeld = this.#holding !== undefined && this.#holding.ended === undefined;
    if (!diagnosticsOf(this.#session).assert(!isHeld, 'a holding ends before its znode')) return Promise.resolve();
    this.#mayHold = false;
    this.#deletionWatch?.ignore();
    this.#cancellation?.watch.close();
    const { others } = this.#options;
    if (others !== undefined) return releaseZnodes(this.#session, [this, ...others]);
    if (!this.#isFirst || !this.#hasWaited) return releaseZnode(this.#session, this);
    return this.#leaveMarked().then((hasLeft) => (hasLeft ? undefined : releaseZnode(this.#session, this)));
  }

  /** Leaves without waiting for the result. */
  abandon(): void {
    sendNow(this.#session, this.leave());
  }

  /**
   * Deletes the entry with the mark that it was first. Returns false on failure: the mark needs a
   * `set`, which can be refused where a plain `delete` is not.
   */
  async #leaveMarked(): Promise<boolean> {
    const { path, czxid } = this;
    const leaving = this.#session.transaction().when(path, { czxid });
    try {
      const { committed } = await leaving
        .set(path, this.#options.data ?? null)
        .delete(path)
        .run(RECIPE_CALL_OPTIONS);
      return committed;
    } catch (error) {
      if (isZklError(error)) return false;
      throw error;
    }
  }

  #watchOwnEntry(listener: SetListener | undefined = this.#options.isCancellable ? this : undefined): DeletionWatch {
    return (this.#deletionWatch ??= new DeletionWatch(this.#session, this, this.#seenAt, listener));
  }

  /** A waiter whose entry was written to must not start before it knows what that write means. */
  async #throwIfCancelled(signal: AbortSignal | undefined): Promise<void> {
    const cancellation = this.#cancellation!;
    await untilAborted(cancellation.watch.checking!, signal);
    if (cancellation.reason !== undefined) throw cancellation.reason;
    this.#session.signal.throwIfAborted();
  }

  async #untilTurn(turn: Turn, signal: AbortSignal | undefined): Promise<void> {
    const reply = await untilAborted(untilAborted(turn, this.#session.signal), signal);
    this.#session.signal.throwIfAborted();
    // The server reports on the write that it answered before the request. Comparing the czxid
    // makes sure that this write was our join.
    this.#isFirst = reply?.isFirst === true && toBigint(reply.czxid) === this.czxid;
    if (reply !== undefined && this.#isFirst) this.#seenAt = toBigint(reply.zxid);
    // The queue may have changed a lot since the join, so read it instead of guessing.
    else this.#hasWaited = true;
  }

  async #readQueue(triesGuess = false): Promise<Ahead | undefined> {
    const confirmed = triesGuess ? await this.#ahead!.confirmGuess(this.countBefore) : undefined;
    const ahead = confirmed ?? (await this.#ahead!.read());
    this.#session.signal.throwIfAborted();
    if (ahead === undefined) return undefined;
    this.#seenAt = ahead.zxid;
    this.onSet(ahead.mzxid);
    this.#isFirst = ahead.blocker === undefined && ahead.isNext;
    return ahead;
  }

  /**
   * Waits for the deletion of an entry. The watch starts at the zxid `from`, at which the entry was
   * seen, so the deletion cannot be missed.
   */
  async #untilDeleted(path: string, from: bigint, isGuess: boolean, signal: AbortSignal | undefined): Promise<End> {
    const watch = this.#session.watch(path, { ...IGNORED_BY_HANDOVERS, types: ['deleted'], from, stat: true });
    const events = watch[Symbol.asyncIterator]();
    try {
      if (isGuess && !(await untilAborted(this.#ahead!.existsAhead(path), signal))) return 'isUnknown';
      const next = await untilAborted(untilAborted(events.next(), this.#session.signal), signal);
      if (next.done === true) throw closedError();
      const event = next.value;
      if (event.type === 'reset') return 'isUnknown';
      return event.stat?.mzxid === event.zxid ? 'wasFirst' : 'isGone';
    } catch (error) {
      signal?.throwIfAborted();
      this.#session.signal.throwIfAborted();
      throw error;
    } finally {
      void events.return?.();
    }
  }
}

/**
 * Joins a queue and waits until no entry blocks ours. On abort or timeout it rejects immediately,
 * and deletes the entry in the background. If another client deletes the entry during the wait, it
 * joins again at the end of the queue.
 */
export function untilFirst(session: Session, queueOptions: QueueOptions, options: AcquireOptions): Promise<Contender> {
  return observedWait(session, queueOptions.parentPath, queue(session, queueOptions, options));
}

async function queue(session: Session, queueOptions: QueueOptions, options: AcquireOptions): Promise<Contender> {
  using limit = waitLimitOf('acquire', queueOptions.parentPath, options, session);
  const { signal } = limit;
  const isExclusive = queueOptions.prefix === LOCK_ENTRY_PREFIX && queueOptions.waitsFor === undefined;
  const { parentPath, preemption } = queueOptions;
  for (;;) {
    if (preemption?.hasJoined) await untilAborted(preemption.checkRejoin(session, parentPath), signal);
    // A preempting call watches its entry instead, so that a newer one can stop its requests.
    const contender = await Contender.join(session, queueOptions, signal, isExclusive && preemption === undefined);
    try {
      preemption?.afterJoin(contender, parentPath);
      if (await contender.untilFree(signal)) return contender;
    } catch (error) {
      contender.abandon();
      throw error;
    }
  }
}

/**
 * Joins a queue only if no entry would block ours. A caller that joined and left again would make
 * later callers give up too, although nobody holds the lock.
 */
async function joinIfFree(
  session: Session,
  queueOptions: QueueOptions,
  signal: AbortSignal | undefined,
): Promise<Contender | undefined> {
  for (let racesLost = 0; ; racesLost += 1) {
    signal?.throwIfAborted();
    const read = (): Promise<Front> =>
      readFront(session, queueOptions.parentPath, RECIPE_CALL_OPTIONS, queueOptions.waitsFor);
    const front = await untilAborted(afterHandovers(session, queueOptions.parentPath, read), signal);
    session.signal.throwIfAborted();
    if (front.first !== undefined) return undefined;
    // Readers and unrelated children can defeat the condition for ever while the lock is available,
    // so it is dropped in the end, and sooner if there are such children.
    const racesMax = (front.parent?.numChildren ?? 0) === 0 ? 8 : 2;
    const contender = await Contender.join(
      session,
      queueOptions,
      signal,
      false,
      racesLost < racesMax ? front : undefined,
    );
    if (contender !== undefined) return contender;
  }
}

/** Acquires without waiting. Mutual exclusion rests on the check after the join alone. */
export async function acquireIfFree(
  session: Session,
  queueOptions: QueueOptions,
  given?: AbortSignal,
): Promise<SessionHolding | undefined> {
  using limit = waitLimitOf('tryAcquire', queueOptions.parentPath, { signal: given }, session);
  const { signal } = limit;
  const contender = await joinIfFree(session, queueOptions, signal);
  if (contender === undefined) return undefined;
  let holding: SessionHolding | undefined;
  try {
    if (await untilAborted(contender.isFree(), signal)) {
      await takeOver(session, queueOptions.parentPath, { signal });
      holding = contender.hold();
    }
  } finally {
    if (holding === undefined) {
      const leaving = contender.leave();
      sendNow(session, leaving);
      await untilAborted(leaving, signal);
    }
  }
  return holding;
}

/** The error for a holder whose lock was lost before its work was done. */
export function lostError(path: string, cause?: unknown, noun = 'lock') {
  const why = isZklError(cause, 'SESSION_EXPIRED') ? ` (${cause.message})` : '';
  return makeError({
    code: 'LOCK_LOST',
    message: `The ${noun} ${path} was lost before the work was done${why}`,
    outcome: 'rejected',
    path,
    hint: 'Another client may hold it: check how much of the work was done, then retry',
    cause,
  });
}
