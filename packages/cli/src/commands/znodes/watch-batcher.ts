import type { Watch, WatchStep } from '@zkl/client-sdk';
import { type WatchRunInput, DueRuns } from './watch-run-input.ts';

/**
 * Consumes a watch in the background, also while the user's command runs, and batches its changes.
 */
export class WatchBatcher {
  readonly #due: DueRuns;
  readonly #signal: AbortSignal;
  readonly #steps: AsyncIterator<WatchStep>;
  readonly #waiting: (() => void)[] = [];
  #hasLeft = false;
  #ended: { readonly error?: unknown } | undefined;
  #onDue: (() => void) | undefined;

  /** @param signal - The signal that stops the watch. */
  constructor(watch: Watch, path: string, signal: AbortSignal) {
    this.#due = new DueRuns(path);
    this.#signal = signal;
    this.#steps = watch.steps()[Symbol.asyncIterator]();
    void this.#gather();
  }

  /**
   * Sets a listener for when another run becomes due. It is called immediately if one already is.
   */
  set onDue(listener: (() => void) | undefined) {
    this.#onDue = listener;
    if (this.#due.isDue) listener?.();
  }

  /**
   * Waits until a run is due and returns it. Returns undefined if the watch was stopped, and throws
   * if the watch failed.
   */
  async next(): Promise<WatchRunInput | undefined> {
    for (;;) {
      if (this.#signal.aborted) return undefined;
      const run = this.#due.take();
      if (run !== undefined) {
        this.#tell();
        return run;
      }
      if (this.#ended && 'error' in this.#ended) throw this.#ended.error;
      if (this.#ended) return undefined;
      await this.#told();
    }
  }

  /** Stops the watch. */
  end(): void {
    this.#hasLeft = true;
    void this.#steps.return?.();
    this.#tell();
  }

  async #gather(): Promise<void> {
    try {
      for await (const step of { [Symbol.asyncIterator]: () => this.#steps }) {
        this.#due.add(step);
        this.#tell();
        if (this.#due.isDue) this.#onDue?.();
        // Backpressure: further events stay in the watch's own buffer, which has its own limit.
        while (this.#due.isFull && !this.#hasLeft) await this.#told();
      }
      this.#ended = {};
    } catch (error) {
      this.#ended = { error };
    }
    this.#tell();
  }

  #told(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #tell(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
