/** The number of heartbeats per session timeout. */
export const PINGS_A_TIMEOUT = 4;
/** Heartbeats are sent at multiples of this many milliseconds on the wall clock. */
const GRID_MS = 25;

/**
 * The delay until a session's next heartbeat: a quarter of its timeout, rounded down so that
 * clients with synchronised clocks send at the same moments. A server with thousands of idle
 * sessions then wakes up once for many heartbeats, and waking up is most of a heartbeat's cost.
 *
 * @param wallMs - Milliseconds since 1970. It affects only how well heartbeats are batched.
 */
export function pingDelayMs(timeoutMs: number, wallMs: number): number {
  const delayMs = timeoutMs / PINGS_A_TIMEOUT;
  return delayMs < 4 * GRID_MS ? delayMs : delayMs - ((wallMs + delayMs) % GRID_MS);
}
