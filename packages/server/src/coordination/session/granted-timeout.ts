import type { Permit } from '../../security/auth/permit.js';

/** The range of session timeouts that this server grants. */
export interface SessionTimeouts {
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
}

/** The session timeout for a client that requests none. The server's limits still apply to it. */
const TIMEOUT_DEFAULT_MS = 10_000;

/**
 * Returns the timeout to store for a new session: the requested one, clamped to the server's limits
 * and marked for the caller (`session-mark.ts`). 0 requests the default.
 */
export function grantedTimeoutMs(
  askedMs: number,
  { minSessionTimeoutMs, maxSessionTimeoutMs }: SessionTimeouts,
  permit: Permit | undefined,
): number {
  const wantedMs = askedMs === 0 ? TIMEOUT_DEFAULT_MS : askedMs;
  const grantedMs = Math.min(maxSessionTimeoutMs, Math.max(minSessionTimeoutMs, wantedMs));
  return permit?.storedTimeoutMs(grantedMs) ?? grantedMs;
}
