import type { SetListener } from '../../internal/ownership/deletion-watch.js';
import { pause } from '../../internal/retry.js';
import type { FencedJob } from './fenced-job-store.js';

/** How often an attempt reads the record if the server has refused its watch. */
const POLL_MS = 5_000;

/**
 * Notices that an attempt was cancelled. The command also sets the runner's queue entry, which the
 * holder watches anyway. A second watch would halve the number of jobs that can run at once.
 */
export class CancelWatch implements SetListener {
  readonly #turn: FencedJob;
  readonly #onCancel: () => void;
  /** Created on demand, because few attempts poll. */
  #polling: AbortController | undefined;
  #isClosed = false;

  constructor(turn: FencedJob, onCancel: () => void) {
    this.#turn = turn;
    this.#onCancel = onCancel;
  }

  onSet(mzxid: bigint): void {
    // The runner sets the entry itself in each reading, and the watch reports those too.
    if (mzxid > this.#turn.touchedAt) void this.#check();
  }

  onUnwatched(): void {
    if (this.#polling !== undefined || this.#isClosed) return;
    this.#polling = new AbortController();
    void this.#poll(this.#polling.signal);
  }

  close(): void {
    this.#isClosed = true;
    this.#polling?.abort();
  }

  async #poll(signal: AbortSignal): Promise<void> {
    for (await pause(signal, POLL_MS); !signal.aborted; await pause(signal, POLL_MS)) await this.#check();
  }

  async #check(): Promise<void> {
    try {
      if ((await this.#turn.isCancelled()) && !this.#isClosed) this.#onCancel();
    } catch {
      // The write of the result still finds the mark, and the command reports a run that continues.
      this.onUnwatched();
    }
  }
}
