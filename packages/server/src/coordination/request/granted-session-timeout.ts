import type { Client } from '../client-limits/per-owner-accounting.ts';
import type { ReplicatedLimits } from '../client-limits/session-client-id-limits.ts';

/** The range of session timeouts that this server grants. */
export interface SessionTimeouts {
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
}

/** The session timeout for a client that requests none. The server's limits still apply to it. */
const TIMEOUT_DEFAULT_MS = 10_000;

/**
 * Returns the timeout for a `sessionOpen`: the requested one (0 for the default), clamped to the
 * server's limits, and marked for the caller (`session-caller-mark.ts`) and for the reserve of
 * sessions. Call it once for each open, because it counts the open as in flight.
 */
export function grantedTimeoutMs(
  { limits, replicatedLimits }: { limits: SessionTimeouts; replicatedLimits: Pick<ReplicatedLimits, 'opening'> },
  { owner, permit }: Client,
  askedMs: number,
): number {
  const wantedMs = askedMs === 0 ? TIMEOUT_DEFAULT_MS : askedMs;
  const grantedMs = Math.min(limits.maxSessionTimeoutMs, Math.max(limits.minSessionTimeoutMs, wantedMs));
  return replicatedLimits.opening(owner, permit?.storedTimeoutMs(grantedMs) ?? grantedMs);
}
