import type { Diagnostics } from './background-diagnostics.ts';

/** The application's listeners for one event. Each is guarded: see {@link Diagnostics.guard}. */
export class Listeners<A extends unknown[]> {
  readonly #listeners = new Set<(...values: A) => void>();
  readonly #diagnostics: Diagnostics;
  readonly #name: string;
  readonly #path: string | undefined;

  /** @param name - The method that registers a listener, for messages. */
  constructor(diagnostics: Diagnostics, name: string, path?: string) {
    this.#diagnostics = diagnostics;
    this.#name = name;
    this.#path = path;
  }

  /** Returns a function that unsubscribes. The same function can be added twice. */
  add(listener: (...values: A) => unknown): () => void {
    const guarded = this.#diagnostics.guard(this.#name, listener, this.#path);
    this.#listeners.add(guarded);
    return () => this.#listeners.delete(guarded);
  }

  emit(...values: A): void {
    this.#call([...this.#listeners], values);
  }

  /**
   * Calls the listeners in a microtask. Use it in the middle of a state change, which a listener
   * that calls back into the client must not interrupt.
   */
  emitSoon(...values: A): void {
    const listeners = [...this.#listeners];
    if (listeners.length > 0) queueMicrotask(() => this.#call(listeners, values));
  }

  #call(listeners: readonly ((...values: A) => void)[], values: A): void {
    for (const listener of listeners) if (this.#listeners.has(listener)) listener(...values);
  }
}
