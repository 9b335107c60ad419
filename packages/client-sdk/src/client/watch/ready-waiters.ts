/** The callers of `ready` that wait for a watch to be registered, each with its own timeout. */
export class ReadyWaiters {
  #at: bigint | undefined;
  /** Creates the error of a watch that ended before it was registered. */
  #ended: (() => unknown) | undefined;
  #waiting: Set<{ readonly resolve: (at: bigint) => void; readonly reject: (error: unknown) => void }> | undefined;

  /**
   * Resolves with the zxid at which the watch was registered. Rejects if the watch ends first, or
   * with the result of `onLate` on timeout.
   */
  wait(timeoutMs: number, onLate: () => unknown): Promise<bigint> {
    if (this.#at !== undefined) return Promise.resolve(this.#at);
    const { promise, resolve, reject } = Promise.withResolvers<bigint>();
    // A caller may use `ready` only to start the watch, and ignore the promise.
    promise.catch(() => undefined);
    if (this.#ended !== undefined) {
      reject(this.#ended());
      return promise;
    }
    const timer = setTimeout(() => {
      this.#waiting?.delete(waiting);
      reject(onLate());
    }, timeoutMs);
    const waiting = {
      resolve: (at: bigint) => {
        clearTimeout(timer);
        resolve(at);
      },
      reject: (error: unknown) => {
        clearTimeout(timer);
        reject(error);
      },
    };
    (this.#waiting ??= new Set()).add(waiting);
    return promise;
  }

  /** Records that the watch is registered. Later registrations are ignored. */
  reached(at: bigint): void {
    if (this.#at !== undefined) return;
    this.#at = at;
    for (const { resolve } of this.#waiting ?? []) resolve(at);
    this.#waiting = undefined;
  }

  end(why: () => unknown): void {
    this.#ended = why;
    for (const { reject } of this.#waiting ?? []) reject(why());
    this.#waiting = undefined;
  }
}
