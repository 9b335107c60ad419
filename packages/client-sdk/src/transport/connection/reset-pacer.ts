/**
 * The burst size and the sustained rate of stream resets. Servers treat a flood of resets as an
 * attack and close the connection. With the defaults of nghttp2, that starts at 33 per second.
 */
const BURST = 250;
const PER_SECOND = 30;

/**
 * Rate-limits the resets of cancelled streams. A stream that finishes while it waits needs no
 * reset.
 */
export class ResetPacer {
  readonly #waiting = new Set<() => void>();
  #tokens = BURST;
  #refilledAtMs = performance.now();
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** Resets a stream now or later. Returns a function that cancels a pending reset. */
  reset(resetStream: () => void): () => void {
    this.#refill();
    if (this.#tokens >= 1) {
      this.#tokens -= 1;
      resetStream();
      return () => undefined;
    }
    this.#waiting.add(resetStream);
    this.#arm();
    return () => this.#waiting.delete(resetStream);
  }

  /** Sends all pending resets immediately, because the connection is about to close. */
  flush(): void {
    for (const resetStream of this.#waiting) resetStream();
    this.#waiting.clear();
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#waiting.clear();
  }

  #refill(): void {
    const nowMs = performance.now();
    this.#tokens = Math.min(BURST, this.#tokens + ((nowMs - this.#refilledAtMs) * PER_SECOND) / 1_000);
    this.#refilledAtMs = nowMs;
  }

  #arm(): void {
    if (this.#timer !== undefined || this.#waiting.size === 0) return;
    this.#timer = setTimeout(() => this.#onTimer(), 1_000 / PER_SECOND);
    this.#timer.unref();
  }

  #onTimer(): void {
    this.#timer = undefined;
    this.#refill();
    for (const resetStream of this.#waiting) {
      if (this.#tokens < 1) break;
      this.#tokens -= 1;
      this.#waiting.delete(resetStream);
      resetStream();
    }
    this.#arm();
  }
}
