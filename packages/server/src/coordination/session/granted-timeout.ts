/** The range of session timeouts that this server grants. */
export interface SessionTimeouts {
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
}

/** The session timeout for a client that requests none. The server's limits still apply to it. */
const TIMEOUT_DEFAULT_MS = 10_000;

/** Clamps the requested session timeout to the server's limits. 0 requests the default. */
export function grantedTimeoutMs(
  askedMs: number,
  { minSessionTimeoutMs, maxSessionTimeoutMs }: SessionTimeouts,
): number {
  const wantedMs = askedMs === 0 ? TIMEOUT_DEFAULT_MS : askedMs;
  return Math.min(maxSessionTimeoutMs, Math.max(minSessionTimeoutMs, wantedMs));
}
