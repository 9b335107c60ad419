import type { Diagnostics } from '../../engine/shared/background-diagnostics.ts';
import { Listeners } from '../../engine/shared/listeners.ts';

/**
 * Publishes a state that changes until it reaches a final value. Callbacks receive every change in
 * order. Iterators receive the current state and then always the latest one, so a slow iterator
 * skips states and needs no buffer.
 */
export class StateFeed<S> implements AsyncIterable<S> {
  readonly #listeners: Listeners<[S]>;
  #changed = Promise.withResolvers<void>();
  #state: S;
  #changes = 0;
  #ended = false;

  constructor(state: S, diagnostics: Diagnostics) {
    this.#listeners = new Listeners(diagnostics, 'onState');
    this.#state = state;
  }

  get state(): S {
    return this.#state;
  }

  set(state: S): void {
    if (this.#ended || state === this.#state) return;
    this.#state = state;
    this.#changes += 1;
    this.#listeners.emitSoon(state);
    this.#changed.resolve();
    this.#changed = Promise.withResolvers<void>();
  }

  /** Sets the final state. */
  end(state: S): void {
    this.set(state);
    this.#ended = true;
    // Wake iterators even if the state did not change, so that they finish.
    this.#changed.resolve();
  }

  /** Calls `callback` on every later change. Returns a function that unsubscribes. */
  subscribe(callback: (state: S) => void): () => void {
    return this.#listeners.add(callback);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<S, void, undefined> {
    for (;;) {
      const seen = this.#changes;
      yield this.#state;
      if (seen !== this.#changes) continue;
      if (this.#ended) return;
      await this.#changed.promise;
      if (seen === this.#changes) return;
    }
  }
}
