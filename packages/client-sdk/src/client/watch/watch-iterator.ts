import type { StepBuffer } from './step-buffer.ts';
import type { WatchStep } from '../../base/api/watch.ts';

/** Callbacks to the watch whose steps are delivered. */
export interface WatchIteratorEvents {
  /** The step with this zxid has been delivered completely. */
  onHandedOut(zxid: bigint): void;
  /** The consumer has stopped, or everything has been delivered. */
  onLeft(): void;
}

/**
 * Delivers the items of a buffer to one consumer. This is a hand-written iterator, because an async
 * generator's promises are most of the cost when hundreds of watches receive one change.
 */
export class WatchIterator<T> implements AsyncIterableIterator<T, undefined, undefined> {
  readonly #buffer: StepBuffer;
  readonly #itemsOf: (step: WatchStep) => readonly T[];
  readonly #events: WatchIteratorEvents;
  #items: readonly T[] = [];
  #next = 0;
  #zxid = 0n;
  /** Settles the pending `next` call. */
  #resolve: ((result: IteratorResult<T, undefined>) => void) | undefined;
  #reject: ((error: unknown) => void) | undefined;
  /** The result of the latest `next` call, behind which an overlapping call waits. */
  #last: Promise<unknown> | undefined;
  /** The number of overlapping `next` calls that are waiting. */
  #queued = 0;
  #left = false;

  constructor(buffer: StepBuffer, itemsOf: (step: WatchStep) => readonly T[], events: WatchIteratorEvents) {
    this.#buffer = buffer;
    this.#itemsOf = itemsOf;
    this.#events = events;
    buffer.consumer = { accept: (step) => this.#accept(step), onEnd: () => this.#serve() };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<T, undefined>> {
    if (this.#queued > 0 || this.#resolve !== undefined) return this.#nextInLine();
    const result = this.#nextNow();
    this.#last = result;
    return result;
  }

  #nextNow(): Promise<IteratorResult<T, undefined>> {
    if (this.#left) return Promise.resolve({ value: undefined, done: true });
    if (this.#fill()) return Promise.resolve({ value: this.#take(), done: false });
    const result = new Promise<IteratorResult<T, undefined>>((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    if (this.#buffer.ended !== undefined) this.#serve();
    return result;
  }

  /**
   * Serves a `next` call that overlaps an earlier one, in order. A `for await` loop never does
   * that.
   */
  async #nextInLine(): Promise<IteratorResult<T, undefined>> {
    const before = this.#last;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#last = promise;
    this.#queued += 1;
    try {
      await before?.catch(() => undefined);
      return await this.#nextNow();
    } finally {
      this.#queued -= 1;
      resolve();
    }
  }

  /** The consumer stops iterating. */
  return(): Promise<IteratorResult<T, undefined>> {
    this.#leave();
    return Promise.resolve({ value: undefined, done: true });
  }

  /**
   * Passes a step directly to a pending `next` call, bypassing the buffer. False if there is none.
   */
  #accept(step: WatchStep): boolean {
    if (this.#resolve === undefined) return false;
    this.#begin(step);
    this.#serve();
    return true;
  }

  #serve(): void {
    const [resolve, reject] = [this.#resolve, this.#reject];
    if (resolve === undefined || reject === undefined) return;
    if (this.#fill()) {
      this.#resolve = undefined;
      return resolve({ value: this.#take(), done: false });
    }
    const { ended } = this.#buffer;
    if (ended === undefined) return;
    this.#resolve = undefined;
    if (ended.error === undefined || ended.isWanted || this.#left) resolve({ value: undefined, done: true });
    else reject(ended.error);
    this.#leave();
  }

  #leave(): void {
    if (this.#left) return;
    this.#left = true;
    this.#items = [];
    this.#next = 0;
    const resolve = this.#resolve;
    this.#resolve = undefined;
    this.#events.onLeft();
    resolve?.({ value: undefined, done: true });
  }

  /** Whether there is an item to take. */
  #fill(): boolean {
    while (this.#next >= this.#items.length) {
      const step = this.#left ? undefined : this.#buffer.take();
      if (step === undefined) return false;
      this.#begin(step);
    }
    return true;
  }

  #begin(step: WatchStep): void {
    this.#items = this.#itemsOf(step);
    this.#next = 0;
    this.#zxid = step.zxid;
    // A progress step has no items, so it counts as delivered immediately.
    if (this.#items.length === 0) this.#events.onHandedOut(step.zxid);
  }

  #take(): T {
    const item = this.#items[this.#next]!;
    this.#next += 1;
    if (this.#next === this.#items.length) this.#events.onHandedOut(this.#zxid);
    return item;
  }
}
