import { ifPermitted } from '../../base/runtime/try-node-api.ts';

/** Looked up at run time instead of imported, because browsers run this code too. */
const system = ifPermitted(() => {
  const os = globalThis.process?.getBuiltinModule?.('node:os');
  return os?.uptime() ? os : undefined;
});

/**
 * Browsers and sandboxes have no uptime, and use the wall clock. Setting it forward by more than
 * the session timeout then expires the session, which is less harmful than trusting an expired one.
 */
const sinceBootMs = (): number => (system === undefined ? Date.now() : system.uptime() * 1_000);

/**
 * The resolution of the uptime on coarse and on fine systems, and the longest acceptable time for
 * reading both clocks, in milliseconds.
 */
const COARSE_STEP_MS = 1_000;
const FINE_STEP_MS = 20;
const ASK_MS_MAX = 5;
const TRIES_MAX = 5;
/**
 * Reading the uptime opens a file on Linux, so it is read only if the wall clock has moved against
 * `performance.now()` by more than its rounding, as it does in every sleep. It is also read at this
 * interval, in case the wall clock was set back by exactly the length of a sleep.
 */
const WALL_ROUNDING_MS = 2;
const UPTIME_INTERVAL_MS = 100;

/**
 * A monotonic clock in milliseconds that keeps running during system sleep. On most systems
 * `performance.now()` stops during sleep, so a session that expired meanwhile would still be
 * trusted for the time that it had left before.
 */
export class SteadyClock {
  #sleptMs = 0;
  /** The uptime minus `performance.now()`. It grows by the length of each sleep. */
  #aheadMs: number | undefined;
  #stepMs = COARSE_STEP_MS;
  /** At the last reading of the uptime: `performance.now()`, and the wall clock minus that. */
  #readAtMs = -Infinity;
  #wallAheadMs = 0;

  constructor() {
    this.nowMs();
  }

  nowMs(): number {
    const nowMs = performance.now();
    const wallAheadMs = Date.now() - nowMs;
    const hasShifted = Math.abs(wallAheadMs - this.#wallAheadMs) > WALL_ROUNDING_MS;
    if (!hasShifted && nowMs - this.#readAtMs < UPTIME_INTERVAL_MS) return nowMs + this.#sleptMs;
    for (let tries = 0; tries < TRIES_MAX; tries += 1) {
      const beforeMs = performance.now();
      const bootMs = sinceBootMs();
      const afterMs = performance.now();
      // If the process was descheduled between the readings, they cannot be compared: try again.
      if (afterMs - beforeMs > ASK_MS_MAX) continue;
      this.#compare(bootMs, afterMs);
      // Taken before the uptime, so that a sleep in between causes another reading.
      this.#readAtMs = nowMs;
      this.#wallAheadMs = wallAheadMs;
      break;
    }
    return performance.now() + this.#sleptMs;
  }

  #compare(bootMs: number, nowMs: number): void {
    // Some systems report the uptime in whole seconds only.
    if (bootMs % 1_000 !== 0) this.#stepMs = FINE_STEP_MS;
    const aheadMs = bootMs - nowMs;
    const sleptMs = this.#aheadMs === undefined ? 0 : aheadMs - this.#aheadMs;
    if (sleptMs > this.#stepMs) this.#sleptMs += sleptMs;
    this.#aheadMs = aheadMs;
  }
}
