type Chunks = AsyncIterable<Uint8Array>;

/**
 * The snapshots that are being written. A closing store must wait for their disk operations, but
 * not for their sources, which may be stalled or waiting for the close.
 */
export class UnfinishedSnapshots {
  readonly #running = new Set<Promise<void>>();
  /** For each source, the function that ends the latest wait for a chunk. */
  readonly #interrupts = new Map<Chunks, () => void>();
  #isAbandoned = false;

  /**
   * Settles like `write`, once the source has ended too.
   *
   * @param abandoned - Makes the error with which the chunks fail after `abandon`.
   */
  async run(source: Chunks, abandoned: () => Error, write: (chunks: Chunks) => Promise<void>): Promise<void> {
    const iterator = source[Symbol.asyncIterator]();
    const next = (): Promise<IteratorResult<Uint8Array>> =>
      new Promise((resolve, reject) => {
        const interrupt = (): void => reject(abandoned());
        this.#interrupts.set(source, interrupt);
        iterator.next().then(resolve, reject);
        if (this.#isAbandoned) interrupt();
      });
    const written = write({ [Symbol.asyncIterator]: () => ({ next }) });
    this.#running.add(written);
    try {
      await written;
    } catch (error) {
      await iterator.return?.().catch(() => undefined);
      throw error;
    } finally {
      this.#running.delete(written);
      this.#interrupts.delete(source);
    }
  }

  /** Fails the chunks of all writes, and resolves when none of them uses the disk any more. */
  async abandon(): Promise<void> {
    this.#isAbandoned = true;
    for (const interrupt of this.#interrupts.values()) interrupt();
    await Promise.allSettled(this.#running);
  }
}
