/**
 * The fraction of the timeout by which a session expires earlier on the client than in the cluster.
 * It covers differences in clock rate.
 */
const MARGIN = 0.05;

/**
 * Computes when the client must consider its session expired. The timeout is measured on a
 * monotonic clock from when the last confirmed heartbeat was *sent*. The leader started its own
 * timer after that moment, so it expires the session later. This class reads no clock: the time is
 * passed in.
 */
export class ExpiryClock {
  readonly timeoutMs: number;
  /** The send times of the unconfirmed heartbeats, by number. */
  readonly #sentAtMs = new Map<number, number>();
  #lastNumber = 0;
  #confirmedNumber = 0;
  #aliveAtMs: number;

  /** @param aliveAtMs - When the request that opened the session was sent. */
  constructor(timeoutMs: number, aliveAtMs: number) {
    this.timeoutMs = timeoutMs;
    this.#aliveAtMs = aliveAtMs;
  }

  /** The expiry time, on the clock of the times that are passed in. */
  get expiresAtMs(): number {
    return this.#aliveAtMs + this.timeoutMs * (1 - MARGIN);
  }

  /** Whether a heartbeat is unconfirmed. */
  get isWaiting(): boolean {
    return this.#lastNumber > this.#confirmedNumber;
  }

  /** Records that a heartbeat is being sent, and returns its number. */
  sent(nowMs: number): number {
    this.#lastNumber += 1;
    this.#sentAtMs.set(this.#lastNumber, nowMs);
    return this.#lastNumber;
  }

  /** Records that the leader confirmed all heartbeats up to `number`. Ignores unknown numbers. */
  confirmed(number: number): void {
    if (number > this.#lastNumber || number <= this.#confirmedNumber) return;
    const sentAtMs = this.#sentAtMs.get(number);
    for (let at = this.#confirmedNumber + 1; at <= number; at += 1) this.#sentAtMs.delete(at);
    this.#confirmedNumber = number;
    if (sentAtMs !== undefined) this.attached(sentAtMs);
  }

  /** Records that the leader counted a stream's hello, sent at this time, as a heartbeat. */
  attached(sentAtMs: number): void {
    if (sentAtMs > this.#aliveAtMs) this.#aliveAtMs = sentAtMs;
  }

  /** Makes the session expire at `atMs` at the latest. A later confirmation extends it again. */
  endBy(atMs: number): void {
    this.#aliveAtMs = Math.min(this.#aliveAtMs, atMs - this.timeoutMs * (1 - MARGIN));
  }

  /** Forgets the unconfirmed heartbeats of a lost stream, which will never be confirmed. */
  detached(): void {
    this.#sentAtMs.clear();
    this.#confirmedNumber = this.#lastNumber;
  }
}
