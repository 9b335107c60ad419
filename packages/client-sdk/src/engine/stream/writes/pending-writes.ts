/** Writes that may finish in any order. Waiting for all takes constant time and space. */
export class PendingWrites {
  #count = 0;
  #all: Promise<void> | undefined;

  get count(): number {
    return this.#count;
  }

  /** Resolves when the writes that have begun so far have finished. Undefined if they have. */
  get finished(): Promise<void> | undefined {
    return this.#all;
  }

  /** Counts a write as pending, until the result is first called. */
  begin(): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    let isPending = true;
    this.#count += 1;
    this.#all = this.#all?.then(() => promise) ?? promise;
    return () => {
      if (isPending && --this.#count === 0) this.#all = undefined;
      isPending = false;
      resolve();
    };
  }
}
