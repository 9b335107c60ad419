import { captureContext, type Context } from '../../base/runtime/async-context.js';
import { onAbort } from '../../base/signals/on-abort.js';
import type { Session } from '../../client/api/session.js';
import { outsideTasks } from '../../engine/work/async-task-context.js';
import { afterHandovers } from '../internal/handover.js';
import type { SessionHolding } from '../internal/ownership/holding.js';
import { internalsOf } from '../internal/internals-of.js';
import { releaseZnode, RECIPE_CALL_OPTIONS, sendNow } from '../internal/ownership/own-znode.js';
import { Contender } from '../lock-queue/contender.js';
import { observedWait } from '../lock-queue/lock-telemetry.js';
import { trackWait, type HolderKind } from '../lock-queue/self-deadlock.js';
import type { OwnEntry } from '../lock-queue/create-entry.js';
import { PermitQueue, type PermitQueueOptions } from './permit-queue.js';

/** Describes one call's permit. */
export interface PermitRequest extends PermitQueueOptions {
  readonly holder: HolderKind;
  readonly data?: string | undefined;
  /** The call is a try: it gets no permit unless one is free. */
  readonly ifAvailable?: boolean;
}

interface Call {
  readonly data: string | undefined;
  /** Makes the requests for this call a part of its trace. */
  readonly context: Context;
  readonly resolve: (permit: OwnEntry | undefined) => void;
  readonly reject: (error: unknown) => void;
}

/** How many permits a session requests at once at most. */
const BATCH_MAX = 100;

const callsBySession = new WeakMap<object, Map<string, WaitingCalls>>();

/** Takes a permit. Only a try can resolve with undefined. */
export async function takePermit(
  session: Session,
  options: PermitRequest,
  signal: AbortSignal,
): Promise<SessionHolding | undefined> {
  signal.throwIfAborted();
  // The wrappers of a session share its calls.
  const owner = internalsOf(session).session ?? session;
  const known = callsBySession.get(owner) ?? new Map<string, WaitingCalls>();
  const key = `${options.permits}${options.path}`;
  const calls = known.get(key) ?? new WaitingCalls(session, options, () => known.delete(key));
  callsBySession.set(owner, known.set(key, calls));

  const permitOptions = { ...calls.queue.permitOptions, holder: options.holder };
  using _ = options.ifAvailable ? undefined : trackWait(session, permitOptions.parentPath, options.permits);
  const granted = calls.add(options, signal);
  const permit = await (options.ifAvailable ? granted : observedWait(session, permitOptions.parentPath, granted));
  if (permit === undefined) return undefined;
  const contender = new Contender(session, permitOptions, permit);
  try {
    await contender.untilFree(signal);
    session.signal.throwIfAborted();
    return contender.hold();
  } catch (error) {
    contender.abandon();
    throw error;
  }
}

/**
 * The calls of one session that wait for one semaphore, oldest first. They share one queue entry,
 * so that a dead process occupies one permit for all of them.
 *
 * The entry belongs to no call, and a permit goes to whichever call is the oldest when it arrives.
 * In an overloaded process the oldest call is always about to time out. If the entry or the permit
 * were given up with that call, the process would never get any work done.
 */
class WaitingCalls {
  readonly queue: PermitQueue;
  readonly #session: Session;
  readonly #onEnd: () => void;
  readonly #calls = new Set<Call>();
  /** Those of the calls that are tries. */
  readonly #tries = new Set<Call>();
  /** Undefined also while a join or an exchange is in flight. */
  #entry: OwnEntry | undefined;
  /** Ends the wait of the current step. Undefined before the first step. */
  #wake: (() => void) | undefined;

  constructor(session: Session, options: PermitQueueOptions, onEnd: () => void) {
    this.queue = new PermitQueue(session, options);
    this.#session = session;
    this.#onEnd = onEnd;
  }

  add({ data, ifAvailable }: PermitRequest, signal: AbortSignal): Promise<OwnEntry | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<OwnEntry | undefined>();
    const call = { data, context: captureContext(), resolve, reject };
    this.#calls.add(call);
    if (ifAvailable) this.#tries.add(call);
    const stopListening = onAbort(signal, () => this.#remove(call).reject(signal.reason));
    if (this.#wake === undefined) void this.#serve();
    else if (ifAvailable) this.#wake();
    return promise.finally(stopListening);
  }

  /** The last call takes the entry with it, before its caller can continue. */
  #remove(call: Call): Call {
    this.#calls.delete(call);
    this.#tries.delete(call);
    if (this.#calls.size === 0) this.#leave();
    return call;
  }

  #leave(): void {
    if (this.#entry !== undefined) sendNow(this.#session, releaseZnode(this.#session, this.#entry));
    this.#entry = undefined;
    this.#wake?.();
  }

  /**
   * Runs until no call is left and no request is in flight. During an outage, later calls thus
   * share the join of a call that has timed out, instead of adding an entry each.
   */
  async #serve(): Promise<void> {
    const step = (): Promise<void> => outsideTasks(() => this.#step());
    try {
      for (let [oldest] = this.#calls; oldest !== undefined; [oldest] = this.#calls)
        await oldest.context.runInAsyncScope(step, undefined);
    } catch (error) {
      for (const call of this.#calls) this.#remove(call).reject(error);
    }
    this.#leave();
    this.#onEnd();
  }

  async #step(): Promise<void> {
    const { queue } = this;
    const woken = Promise.withResolvers<void>();
    this.#wake = woken.resolve;
    const own = this.#entry;
    if (own !== undefined && queue.allowance(own) > 0) return await this.#exchange(own);
    // A try may only be refused by a linearizable count that began after it, and after the releases
    // that the program made before it.
    const tries = [...this.#tries];
    if (own === undefined && tries.length < this.#calls.size) return void (this.#entry = await queue.join());
    const count = await (tries.length === 0
      ? queue.count(own, own?.czxid)
      : afterHandovers(this.#session, queue.permitOptions.parentPath, () => queue.count(own)));
    if (this.#entry !== own || this.#calls.size === 0) return;
    if (count === undefined) this.#entry = undefined;
    else if (!count.isDue) {
      for (const call of tries) this.#remove(call).resolve(undefined);
      if (this.#entry !== undefined) await queue.untilChanged(this.#entry, count, woken.promise);
    } else if (own === undefined) this.#entry = await queue.join();
    else await this.#exchange(own);
  }

  async #exchange(own: OwnEntry): Promise<void> {
    const { queue } = this;
    const [first] = this.#calls;
    const { data } = first!;
    const countMax = Math.min(queue.allowance(own), BATCH_MAX);
    let count = 0;
    for (const call of this.#calls) {
      if (call.data !== data || count === countMax) break;
      count += 1;
    }
    this.#entry = undefined;
    // A call whose extra fails stays in line, and gets the error from an exchange.
    const extras = Array.from({ length: count - 1 }, () => queue.take(own, data, 'extra').catch(() => undefined));
    const granted = Promise.all(extras.map(async (extra) => this.#grant((await extra)?.permit, data)));
    try {
      const kind = this.#calls.size > extras.length + 1 ? 'exchangeAndJoin' : 'exchange';
      const taken = await queue.take(own, data, kind).finally(() => granted);
      this.#entry = taken?.next;
      this.#grant(taken?.permit, data);
    } catch (error) {
      // The first count of the entry does not include its extras, so it must not be used again.
      this.#entry = { ...own, stats: undefined };
      // The data may be the cause, so calls with other data get their own attempt.
      for (const call of this.#calls) if (call.data === data) this.#remove(call).reject(error);
    }
  }

  #grant(permit: OwnEntry | undefined, data: string | undefined): void {
    if (permit === undefined) return;
    const [oldest] = this.#calls;
    if (oldest === undefined) return sendNow(this.#session, releaseZnode(this.#session, permit));
    if (oldest.data !== data) {
      const relabel = this.#session.transaction().when(permit.path, { czxid: permit.czxid });
      sendNow(this.#session, relabel.set(permit.path, oldest.data ?? null).commit(RECIPE_CALL_OPTIONS));
    }
    this.#remove(oldest).resolve(permit);
  }
}
