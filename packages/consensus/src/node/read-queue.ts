import type { RefusalReason } from '../core/core-io.ts';

/** Called with undefined when the read may be served, or with the reason why it was rejected. */
export type ReadDone = (refusal: RefusalReason | undefined) => void;

/**
 * The pending linearizable reads. Reads from one event loop iteration share a ticket. Read tickets
 * are negative, so that they never collide with write tickets.
 */
export class ReadQueue {
  readonly #asked = new Map<number, ReadDone[]>();
  #waiting: ReadDone[] = [];
  #ticket = 0;

  push(done: ReadDone): void {
    this.#waiting.push(done);
  }

  /**
   * Returns one ticket for all reads queued since the last call, or undefined if there are none.
   */
  takeTicket(): number | undefined {
    if (this.#waiting.length === 0) return undefined;
    this.#asked.set(--this.#ticket, this.#waiting);
    this.#waiting = [];
    return this.#ticket;
  }

  end(ticket: number, refusal: RefusalReason | undefined): void {
    const dones = this.#asked.get(ticket);
    this.#asked.delete(ticket);
    for (const done of dones ?? []) done(refusal);
  }

  endAll(refusal: RefusalReason): void {
    const dones = [...this.#asked.values(), this.#waiting].flat();
    this.#asked.clear();
    this.#waiting = [];
    for (const done of dones) done(refusal);
  }
}
