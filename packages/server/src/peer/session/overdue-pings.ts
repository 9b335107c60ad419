/** Far above a round trip on a fast link, which therefore carries no copies of pings. */
const OVERDUE_MS = 50;

/**
 * Detects that a leader's pings to one peer, or their pongs, wait behind large writes. It times one
 * ping at a time. An instance lasts until the peer disconnects.
 */
export class OverduePings {
  #timed: { readonly barrier: number; readonly sentAtMs: number } | undefined;

  /** Records that a ping is sent. Returns true if the pong for an earlier one is overdue. */
  onPing(barrier: number): boolean {
    const nowMs = performance.now();
    this.#timed ??= { barrier, sentAtMs: nowMs };
    return nowMs - this.#timed.sentAtMs >= OVERDUE_MS;
  }

  /** Records a pong that arrived in order with the other messages. */
  onPong(barrier: number): void {
    if (this.#timed !== undefined && barrier >= this.#timed.barrier) this.#timed = undefined;
  }
}
