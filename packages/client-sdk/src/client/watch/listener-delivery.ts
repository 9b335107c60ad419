import { captureContext, type Context } from '../../base/runtime/async-context.ts';
import { isThenable } from '../../base/promises/is-thenable.ts';
import type { WatchIteratorEvents } from './watch-iterator.ts';
import type { StepBuffer, StepConsumer } from './step-buffer.ts';
import type { WatchStep } from '../../base/api/watch.ts';

/** The empty remainder of a step. */
const NOTHING: readonly never[] = [];

/**
 * Delivers the items of a buffer to a listener. While the listener returns nothing, it is called
 * synchronously as items arrive. If it returns a promise, later items wait in the buffer. Unlike a
 * {@link WatchIterator} this creates no promise per event, which is most of the cost when hundreds
 * of watches receive the same event.
 */
export class ListenerDelivery<T> implements StepConsumer {
  /** The async context in which the listener was registered, and must run. */
  readonly context: Context = captureContext();
  readonly #buffer: StepBuffer;
  readonly #itemsOf: (step: WatchStep) => readonly T[];
  readonly #listener: (item: T) => unknown;
  readonly #events: WatchIteratorEvents;
  readonly #over: PromiseWithResolvers<void> = Promise.withResolvers();
  /** The remaining items of a step, while the listener's promise is pending. */
  #items: readonly T[] = NOTHING;
  #next = 0;
  #zxid = 0n;
  /**
   * New steps must be buffered: the listener is running or awaited, or delivery has not started or
   * has ended.
   */
  #busy = true;
  /** Created on demand, because most listeners never return a promise. */
  #onFulfilled: (() => void) | undefined;
  #onRejected: ((error: unknown) => void) | undefined;

  constructor(
    buffer: StepBuffer,
    itemsOf: (step: WatchStep) => readonly T[],
    listener: (item: T) => unknown,
    events: WatchIteratorEvents,
  ) {
    this.#buffer = buffer;
    this.#itemsOf = itemsOf;
    this.#listener = listener;
    this.#events = events;
    buffer.consumer = this;
    // Start asynchronously, so that the listener never runs before `forEach` has returned.
    queueMicrotask(() => this.#goOn());
  }

  /**
   * Resolves when the watch has ended normally. Rejects with the watch's error or the listener's
   * exception. If the application stopped the watch, an ignored rejection does not count as
   * unhandled.
   */
  get over(): Promise<void> {
    return this.#over.promise;
  }

  /**
   * The listener, if it is idle and has received all steps. A {@link ListenerGroup} may then call
   * it directly.
   */
  get idle(): ((item: T) => unknown) | undefined {
    return this.#busy ? undefined : this.#listener;
  }

  /** A listener group is calling the listener. `onAnswer` or `onThrown` follows. */
  onCalled(): void {
    this.#busy = true;
  }

  onAnswer(answer: unknown): void {
    this.#busy = true;
    if (isThenable(answer)) this.#goOnAfter(answer);
    else this.#goOn();
  }

  onThrown(error: unknown): void {
    this.#fail(error);
  }

  accept(step: WatchStep): boolean {
    if (this.#busy) return false;
    this.#busy = true;
    if (this.#begin(step)) this.#goOn();
    return true;
  }

  onEnd(): void {
    // If the listener is busy, the end is handled when it is done.
    if (!this.#busy) this.#finish();
  }

  /** Delivers the rest of the current step, then the buffered steps, and then the end, if any. */
  #goOn(): void {
    const items = this.#items;
    this.#items = NOTHING;
    let goesOn = this.#call(items, this.#next, this.#zxid);
    while (goesOn) {
      const step = this.#buffer.take();
      if (step === undefined) {
        this.#busy = false;
        if (this.#buffer.ended !== undefined) this.#finish();
        return;
      }
      goesOn = this.#begin(step);
    }
  }

  #goOnAfter(answer: unknown): void {
    this.#onFulfilled ??= this.#goOn.bind(this);
    this.#onRejected ??= this.#fail.bind(this);
    Promise.resolve(answer).then(this.#onFulfilled, this.#onRejected);
  }

  #begin(step: WatchStep): boolean {
    const items = this.#itemsOf(step);
    // A progress step has no items, so it counts as delivered immediately.
    if (items.length === 0) this.#events.onHandedOut(step.zxid);
    return this.#call(items, 0, step.zxid);
  }

  /** Returns false if the listener returned a promise or threw. */
  #call(items: readonly T[], from: number, zxid: bigint): boolean {
    for (let next = from; next < items.length; next += 1) {
      if (next + 1 === items.length) this.#events.onHandedOut(zxid);
      try {
        const answer = this.context.runInAsyncScope(this.#listener, undefined, items[next]!);
        if (answer === undefined || !isThenable(answer)) continue;
        this.#items = items;
        this.#next = next + 1;
        this.#zxid = zxid;
        this.#goOnAfter(answer);
      } catch (error) {
        this.#fail(error);
      }
      return false;
    }
    return true;
  }

  /** Handles a failure of the listener by stopping delivery and ending the watch. */
  #fail(error: unknown): void {
    this.#busy = true;
    this.#items = NOTHING;
    this.#events.onLeft();
    this.#over.reject(error);
  }

  #finish(): void {
    this.#busy = true;
    const { error, isWanted = false } = this.#buffer.ended ?? {};
    this.#events.onLeft();
    if (error === undefined) return this.#over.resolve();
    if (isWanted) this.#over.promise.catch(() => undefined);
    this.#over.reject(error);
  }
}
