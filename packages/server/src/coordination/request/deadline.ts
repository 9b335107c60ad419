/** Time reserved for the response to reach the client: 20% of its timeout, within these limits. */
const MARGIN_MIN_MS = 10;
const MARGIN_MAX_MS = 200;
const MARGIN_SHARE = 0.2;

/**
 * Returns the time, on the `performance.now()` clock, by which the server must respond. It is
 * slightly before the client's own deadline, so that the client gets a specific error instead of a
 * plain timeout.
 *
 * @param clientMs - The client's remaining timeout. Undefined if the request has no deadline.
 */
export function deadlineOf(clientMs: number | undefined, requestTimeoutMs: number): number {
  const givenMs = Math.min(clientMs ?? requestTimeoutMs, requestTimeoutMs);
  const marginMs = Math.min(MARGIN_MAX_MS, Math.max(MARGIN_MIN_MS, givenMs * MARGIN_SHARE));
  return performance.now() + Math.max(1, givenMs - marginMs);
}

/**
 * Stops work on a request early. With `deadline`, the request completes with whatever is known
 * about its outcome. With `cancelled`, its callback is never called.
 */
export type GiveUp = (why: 'deadline' | 'cancelled') => void;
