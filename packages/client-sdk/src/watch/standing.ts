import { withResolvers } from '../signals/with-resolvers.js';

/** Those who wait until a watch stands, each for a time of its own. */
export class Standing {
  #at: bigint | undefined;
  /** What the watch ended with, if it ended before it stood. */
  #ended: (() => unknown) | undefined;
  readonly #waiting = new Set<{ readonly resolve: (at: bigint) => void; readonly reject: (error: unknown) => void }>();

  /** Resolves with where the watch stands. Rejects when it ends before, and with what `onLate` gives when that takes too long. */
  wait(timeoutMs: number, onLate: () => unknown): Promise<bigint> {
    if (this.#at !== undefined) return Promise.resolve(this.#at);
    const { promise, resolve, reject } = withResolvers<bigint>();
    // Whoever only begins the watch by it does not look at what comes of it.
    promise.catch(() => undefined);
    if (this.#ended !== undefined) {
      reject(this.#ended());
      return promise;
    }
    const timer = setTimeout(() => {
      this.#waiting.delete(waiting);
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
    this.#waiting.add(waiting);
    return promise;
  }

  /** It stands. Only the first place counts. */
  reached(at: bigint): void {
    if (this.#at !== undefined) return;
    this.#at = at;
    for (const { resolve } of this.#waiting) resolve(at);
    this.#waiting.clear();
  }

  end(why: () => unknown): void {
    this.#ended = why;
    for (const { reject } of this.#waiting) reject(why());
    this.#waiting.clear();
  }
}
