/**
 * Defers the heartbeats of a session that receives no replies. Replies and lock grants wait for the
 * stream's watches, but pongs do not. If the client's link is too slow for those watches, its
 * session would stay alive, and block a lock of whose grant it never learns.
 */
export class PingGate {
  readonly #patienceMs: number;
  readonly #onPing: (number: number) => void;
  #blockedSinceMs = Infinity;
  /** The connection was full during this wait, so the cause is the client and not this server. */
  #wasFull = false;
  #deferred = 0;

  constructor(sessionTimeoutMs: number, onPing: (number: number) => void) {
    this.#patienceMs = sessionTimeoutMs / 2;
    this.#onPing = onPing;
  }

  ping(number: number, isWritable: boolean): void {
    this.#wasFull ||= !isWritable;
    const isDeferred = this.#wasFull && performance.now() - this.#blockedSinceMs >= this.#patienceMs;
    this.#deferred = isDeferred ? number : 0;
    if (!isDeferred) this.#onPing(number);
  }

  /** A grant is held back. */
  onBlocked(isWritable: boolean): void {
    this.#wasFull ||= !isWritable;
    if (this.#blockedSinceMs === Infinity) this.#blockedSinceMs = performance.now();
  }

  /** A reply was sent, or none is held back. */
  onProgress(): void {
    const deferred = this.#deferred;
    this.#blockedSinceMs = Infinity;
    this.#wasFull = false;
    this.#deferred = 0;
    if (deferred > 0) this.#onPing(deferred);
  }
}
