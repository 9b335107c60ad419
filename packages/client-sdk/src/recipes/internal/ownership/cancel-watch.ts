import { pause } from '../retry.ts';
import type { SetListener } from './deletion-watch.ts';

/** The time between two reads after one has failed. */
const POLL_MS = 5_000;

/** The attempt of a job, or the holder or waiter of a lock. */
export interface Cancellable {
  /** The zxid of its own last write to its queue entry. */
  readonly touchedAt: bigint;
  isCancelled(): Promise<boolean>;
}

/**
 * Notices that a job's attempt or a lock was cancelled. Whoever cancels it sets its queue entry,
 * which the holder watches anyway. A second watch would halve the number of holders in a session.
 */
export class CancelWatch implements SetListener {
  readonly #target: Cancellable;
  readonly #onCancel: () => void;
  #reportedAt = 0n;
  /** Created on demand, because few reads fail. */
  #polling: AbortController | undefined;
  #isClosed = false;
  /** The check of the latest write, if there was one. Never rejects. */
  checking: Promise<void> | undefined;

  constructor(target: Cancellable, onCancel: () => void) {
    this.#target = target;
    this.#onCancel = onCancel;
  }

  onSet(mzxid: bigint): void {
    // The holder's own writes are reported too, and any write may be reported again.
    if (!(mzxid > this.#target.touchedAt && mzxid > this.#reportedAt)) return;
    this.#reportedAt = mzxid;
    this.checking = this.#check();
  }

  close(): void {
    this.#isClosed = true;
    this.#polling?.abort();
  }

  async #poll(): Promise<void> {
    const { signal } = (this.#polling = new AbortController());
    for (await pause(signal, POLL_MS); !signal.aborted; await pause(signal, POLL_MS)) await this.#check();
  }

  async #check(): Promise<void> {
    try {
      if ((await this.#target.isCancelled()) && !this.#isClosed) this.#onCancel();
    } catch {
      if (this.#polling === undefined && !this.#isClosed) void this.#poll();
    }
  }
}
