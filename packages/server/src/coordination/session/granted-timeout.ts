/** Bounds of the timeouts that are granted. */
export interface SessionTimeouts {
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
}

/** The timeout of a session that asks for none, in milliseconds, before the server's bounds. */
const TIMEOUT_DEFAULT_MS = 10_000;

/** The timeout that a session gets: the nearest to what it asks for. */
export function grantedTimeoutMs(
  askedMs: number,
  { minSessionTimeoutMs, maxSessionTimeoutMs }: SessionTimeouts,
): number {
  const wantedMs = askedMs === 0 ? TIMEOUT_DEFAULT_MS : askedMs;
  return Math.min(maxSessionTimeoutMs, Math.max(minSessionTimeoutMs, wantedMs));
}
