const WINDOW_MS = 10_000;

/**
 * Decides whether a connection to the leader is worth its handshake. If every client used the
 * leader, all of them would need a handshake at the same moment after a failover.
 */
export class LeaderPreference {
  #busyCalls: number;
  #calls = 0;
  #windowEndMs = 0;

  /** @param busyCalls - The number of calls within one window from which the leader is used. */
  constructor(busyCalls: number) {
    this.#busyCalls = busyCalls;
  }

  get prefersLeader(): boolean {
    return this.#calls >= this.#busyCalls;
  }

  countCall(): void {
    if (this.prefersLeader) return;
    const nowMs = performance.now();
    if (nowMs >= this.#windowEndMs) {
      this.#calls = 0;
      this.#windowEndMs = nowMs + WINDOW_MS;
    }
    this.#calls += 1;
  }

  /**
   * Uses the leader from now on. Sessions and watches need that: on a follower that is partitioned
   * or has a frozen disk, a session would expire and a watch would silently get no events.
   */
  preferAlways(): void {
    this.#busyCalls = 0;
  }

  /** Uses the leader until the next election, because the current server is too slow. */
  preferInThisEpoch(): void {
    this.#calls = this.#busyCalls;
  }

  onNewEpoch(): void {
    this.#calls = this.#windowEndMs = 0;
  }
}
