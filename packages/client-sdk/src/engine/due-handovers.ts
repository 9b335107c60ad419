import { isApplicationCall } from '../base/internal-call.js';

/**
 * The handovers of one client or session that wait only for the further steps of a recipe's write.
 * A program may rely on the order of its calls, so its next call sends them first.
 */
export class DueHandovers {
  readonly #sends = new Set<() => Promise<unknown>>();
  readonly #dueWrites: Set<DueHandovers>;
  #isSending = false;

  /** @param dueWrites - Is shared with the client's other streams. */
  constructor(dueWrites: Set<DueHandovers>) {
    this.#dueWrites = dueWrites;
  }

  add(send: () => Promise<unknown>, isOrdinary = false): void {
    this.#sends.add(send);
    if (isOrdinary) this.#dueWrites.add(this);
  }

  /** Makes the write of `send`. If that is due, the handovers behind it stay behind it. */
  write<T>(send: () => Promise<T>, write: () => Promise<T>): Promise<T> {
    this.#isSending = this.#sends.delete(send);
    if (this.#sends.size === 0) this.#dueWrites.delete(this);
    try {
      return write();
    } finally {
      this.#isSending = false;
    }
  }

  beforeCall(options: object = {}): void {
    if (this.#sends.size === 0 || this.#isSending || !isApplicationCall(options)) return;
    // The caller of each handover gets its error when the wait has ended.
    for (const send of this.#sends) send().catch(() => undefined);
  }
}
