import { isZklError, makeError } from '../api/zkl-error.js';
import type { Session } from '../api/session.js';
import { SessionHolding, type AcquireOptions, type Holding } from './holding.js';
import { observedHolding, observedWait } from './observed-locks.js';
import { giveBack, PATIENTLY, Removal, type OnLoss, type OwnZnode } from './own-znode.js';
import { PlacesAhead, type Ahead } from './places.js';
import { takePlace, type OwnPlace, type PlaceTerms } from './take-place.js';
import { limitIfAny, untilAborted, closedError } from './until-aborted.js';

/** Where to queue, and for whom to wait. */
export interface QueueTerms extends PlaceTerms {
  /**
   * Whether places with this prefix that are before the own one keep it waiting. Default: all do.
   */
  readonly waitsFor?: ((prefix: string) => boolean) | undefined;
}

/** What is known when the one in the way is gone. */
type End =
  /** It said that nobody was before it. */
  | 'wasFirst'
  | 'isGone'
  /** Its end was not told, and it may be there still. */
  | 'isUnknown';

/**
 * One's place in a queue of ephemeral sequential znodes. Nobody is woken but by the one that stands
 * in the way (no herd), and who came first is served first.
 *
 * Why a stale view does no harm: whoever stands before a place was there when it was taken, and
 * leaves for good. So the list of a state that has the own place shows all that can ever be in the
 * way, and a place that is free stays so.
 *
 * What it costs: one write to take a place, which makes the folder if there is none and tells
 * whether anybody is before; and one to leave it. Who has to wait mostly does so for the place with
 * the number before its own. It watches that at once, and lists the queue only if it is not there.
 *
 * The next one does not look again. Who had to wait, and was first in the end, sets its place in
 * the write that deletes it, so the event of its end has the zxid of that write as `mzxid`. That is
 * a mark that nobody was before it. A client that does not know of it leaves without it. Then the
 * next one looks, as it does after every other end.
 *
 * While it waits the own place is watched, too: somebody may remove it, and then it is not its
 * turn.
 */
export class Contender implements OwnZnode {
  readonly #session: Session;
  readonly #terms: QueueTerms;
  readonly #ahead: PlacesAhead;
  readonly path: string;
  /** The zxid that took the place: it grows from each holder of the queue to the next. */
  readonly czxid: bigint;
  /** How many were in the queue when the place was taken. */
  readonly #countBefore: number;
  /** A state in which the place was there. */
  #seenAt: bigint;
  /** Nobody is before it, and so nobody ever will be. */
  #isFirst: boolean;
  /** Those that are behind it may have seen others before it. */
  #hasWaited = false;
  /** Since it had to wait. */
  #removal: Removal | undefined;

  private constructor(session: Session, terms: QueueTerms, own: OwnPlace) {
    this.#session = session;
    this.#terms = terms;
    this.path = own.path;
    this.czxid = own.czxid;
    this.#seenAt = own.czxid;
    this.#countBefore = own.countBefore;
    this.#isFirst = own.countBefore === 0;
    this.#ahead = new PlacesAhead(session, terms.folder, own, terms.waitsFor);
  }

  /**
   * Takes a place. When it is aborted the place is given back as soon as it is known, so that
   * nobody waits for it in vain.
   */
  static async join(session: Session, terms: QueueTerms, signal: AbortSignal | undefined): Promise<Contender> {
    signal?.throwIfAborted();
    const joining = takePlace(session, terms).then((own) => new Contender(session, terms, own));
    try {
      return await untilAborted(joining, signal);
    } catch (error) {
      joining.then((late) => late.leave()).catch(() => undefined);
      throw error;
    }
  }

  /** Whether nobody is in the way. Undefined when somebody removed the place. */
  async isFree(): Promise<boolean | undefined> {
    if (this.#isFirst) return true;
    const ahead = await this.#look();
    return ahead === undefined ? undefined : ahead.inTheWay === undefined;
  }

  /** Waits until nobody is in the way. False when somebody removed the place meanwhile. */
  async untilFree(signal: AbortSignal | undefined): Promise<boolean> {
    while (!this.#isFirst) {
      const guess = this.#hasWaited ? undefined : this.#ahead.guess(this.#countBefore);
      this.#hasWaited = true;
      const ahead = guess ?? (await untilAborted(this.#look(), signal));
      if (ahead === undefined) return false;
      const { inTheWay, isNext, isSecond } = ahead;
      if (inTheWay === undefined) return true;
      // Before the other watch: of two events the own one is to be heard first.
      this.#removal ??= new Removal(this.#session, this, this.#seenAt);
      const end = await this.#untilGone(`${this.#terms.folder}/${inTheWay.name}`, ahead.zxid, ahead === guess, signal);
      this.#session.signal.throwIfAborted();
      if (this.#removal.failure !== undefined) throw this.#removal.failure;
      if (this.#removal.isKnown) return false;
      if (end === 'isUnknown' || (end === 'isGone' && !isSecond)) continue;
      this.#isFirst = isNext;
      return true;
    }
    return true;
  }

  /** What it is to be first. */
  hold(): Holding {
    const follow = (callback: OnLoss): (() => void) => {
      this.#removal ??= new Removal(this.#session, this, this.#seenAt);
      return this.#removal.tell(callback);
    };
    const holding = new SessionHolding(this.#session, this.czxid, () => this.leave(), follow);
    return observedHolding(this.#session, this.#terms.folder, holding);
  }

  /** Gives the place back. Does nothing when it is gone. */
  async leave(): Promise<void> {
    this.#removal?.ignore();
    if (this.#isFirst && this.#hasWaited && (await this.#leaveMarked())) return;
    await giveBack(this.#session, this);
  }

  /** False when it failed, as a `set` may where a `delete` does not. */
  async #leaveMarked(): Promise<boolean> {
    const { path, czxid } = this;
    const leaving = this.#session.transaction().when(path, { czxid });
    try {
      const { committed } = await leaving
        .set(path, this.#terms.data ?? null)
        .delete(path)
        .run(PATIENTLY);
      return committed;
    } catch (error) {
      if (isZklError(error)) return false;
      throw error;
    }
  }

  async #look(): Promise<Ahead | undefined> {
    const ahead = await this.#ahead.look();
    this.#session.signal.throwIfAborted();
    if (ahead === undefined) return undefined;
    this.#seenAt = ahead.zxid;
    this.#isFirst = ahead.inTheWay === undefined && ahead.isNext;
    return ahead;
  }

  /** From the state in which it was seen on: its end cannot be missed. */
  async #untilGone(path: string, from: bigint, isGuess: boolean, signal: AbortSignal | undefined): Promise<End> {
    const events = this.#session.watch(path, { types: ['deleted'], from, stat: true })[Symbol.asyncIterator]();
    try {
      if (isGuess && !(await untilAborted(this.#ahead.isThere(path), signal))) return 'isUnknown';
      const next = await untilAborted(untilAborted(events.next(), endOf(this.#session)), signal);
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

const ends = new WeakMap<Session, AbortSignal>();

/** The signal of a session, to wait for. Each read of `session.signal` asks the system's clock. */
function endOf(session: Session): AbortSignal {
  const end = ends.get(session) ?? session.signal;
  ends.set(session, end);
  return end;
}

/**
 * Queues until it is first. Who gives up, by the signal or the timeout, does not wait for anything
 * more: the place is given back behind its back. When somebody removes the place while it waits,
 * another one is taken, at the end.
 */
export function untilFirst(session: Session, terms: QueueTerms, options: AcquireOptions): Promise<Contender> {
  return observedWait(session, terms.folder, queue(session, terms, options));
}

async function queue(session: Session, terms: QueueTerms, options: AcquireOptions): Promise<Contender> {
  using limit = limitIfAny('acquire', options);
  const signal = limit?.signal;
  for (;;) {
    const contender = await Contender.join(session, terms, signal);
    try {
      if (await contender.untilFree(signal)) return contender;
    } catch (error) {
      contender.leave().catch(() => undefined);
      throw error;
    }
  }
}

/** What a holder is told whose lock was lost before it was done. */
export function lostError(path: string, cause?: unknown) {
  return makeError({
    code: 'LOCK_LOST',
    message: `The lock ${path} was lost before the work was done`,
    outcome: 'rejected',
    path,
    hint: 'Another client may hold it: check how much of the work was done, then retry',
    cause,
  });
}
