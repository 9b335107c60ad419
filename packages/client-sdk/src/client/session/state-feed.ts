/**
 * Publishes a state that changes until it reaches a final value. Callbacks receive every change in
 * order. Iterators receive the current state and then always the latest one, so a slow iterator
 * skips states and needs no buffer.
 */
export class StateFeed<S> implements AsyncIterable<S> {
  readonly #callbacks = new Set<(state: S) => void>();
  #state: S;
  #changes = 0;
  #ended = false;

  constructor(state: S) {
    this.#state = state;
  }

  get state(): S {
    return this.#state;
  }

  set(state: S): void {
    if (this.#ended || state === this.#state) return;
    this.#state = state;
    this.#changes += 1;
    for (const callback of [...this.#callbacks]) callback(state);
  }

  /** Sets the final state. */
  end(state: S): void {
    this.set(state);
    this.#ended = true;
    const callbacks = [...this.#callbacks];
    this.#callbacks.clear();
    // Wake iterators even if the state did not change, so that they finish.
    for (const callback of callbacks) if (this.#wakers.has(callback)) callback(state);
  }

  readonly #wakers = new Set<(state: S) => void>();

  /** Calls `callback` on every later change. Returns a function that unsubscribes. */
  subscribe(callback: (state: S) => void): () => void {
    // Wrap the callback so that the same function can be registered twice.
    const own = (state: S): void => callback(state);
    if (!this.#ended) this.#callbacks.add(own);
    return () => this.#callbacks.delete(own);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<S, void, undefined> {
    for (;;) {
      const seen = this.#changes;
      yield this.#state;
      if (seen !== this.#changes) continue;
      if (this.#ended) return;
      await this.#change();
      if (seen === this.#changes) return;
    }
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      const waker = (): void => {
        this.#callbacks.delete(waker);
        this.#wakers.delete(waker);
        resolve();
      };
      this.#callbacks.add(waker);
      this.#wakers.add(waker);
    });
  }
}
