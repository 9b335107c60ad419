import { isZklError, type ZklError } from '../../base/api/zkl-error.ts';
import type { Watch, WatchEvent } from '../../base/api/watch.ts';

/** An event of {@link TypedNode.watch}. */
export interface TypedEvent<T> {
  /**
   * Undefined if the znode does not exist. If the data cannot be decoded: the last valid value
   * since the znode was created, if any.
   */
  readonly value: T | undefined;
  readonly zxid: bigint;
  /** `INVALID_VALUE`, if the znode's data cannot be decoded. */
  readonly error?: ZklError;
}

/**
 * Decodes the events of a znode's watch into values. This is a hand-written iterator because
 * `return()` on an async generator has to wait for a pending `next()`, which may never resolve.
 */
export class TypedWatch<T> implements AsyncGenerator<TypedEvent<T>, void, undefined> {
  readonly #watch: Watch;
  readonly #decode: (data: Uint8Array | null) => Promise<T>;
  #events: AsyncIterator<WatchEvent, unknown, undefined> | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #value: T | undefined;
  #isLeft = false;

  constructor(watch: Watch, decode: (data: Uint8Array | null) => Promise<T>) {
    this.#watch = watch;
    this.#decode = decode;
  }

  next(): Promise<IteratorResult<TypedEvent<T>, void>> {
    // Decoding can be asynchronous, so chain the calls to keep the values in order.
    const next = this.#last.then(() => this.#next());
    this.#last = next.catch(() => undefined);
    return next;
  }

  async return(): Promise<IteratorReturnResult<void>> {
    this.#isLeft = true;
    await this.#events?.return?.();
    return { done: true, value: undefined };
  }

  async throw(error: unknown): Promise<IteratorReturnResult<void>> {
    await this.return();
    throw error;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  async #next(): Promise<IteratorResult<TypedEvent<T>, void>> {
    if (this.#isLeft) return { done: true, value: undefined };
    this.#events ??= this.#watch[Symbol.asyncIterator]();
    const next = await this.#events.next();
    const value = next.done === true ? undefined : await this.#read(next.value);
    // `return()` may have been called during the awaits above.
    return value === undefined || this.#isLeft ? { done: true, value: undefined } : { done: false, value };
  }

  async #read(event: WatchEvent): Promise<TypedEvent<T>> {
    const { zxid } = event;
    const node = event.type === 'reset' ? event.nodes[0] : event.type === 'deleted' ? undefined : event;
    if (node === undefined) this.#value = undefined;
    else {
      try {
        this.#value = await this.#decode(node.data ?? null);
      } catch (error) {
        if (!isZklError(error)) throw error;
        return { value: this.#value, zxid, error };
      }
    }
    return { value: this.#value, zxid };
  }
}
