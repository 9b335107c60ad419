/** How long a server waits before it acts on a disagreement with its peers, in milliseconds. */
export interface IdentityDelays {
  /**
   * A mismatch must last this long before the server exits. Stale DNS records can point all member
   * names at another cluster for a while, and waiting costs nothing since the server does not
   * serve.
   */
  readonly exitAfterMs: number;
  /** Peers dial every second, so a report that has not been repeated for this long is outdated. */
  readonly reportExpiresMs: number;
  /** For this long after a start on an empty directory, a server has no data worth keeping. */
  readonly newServerMs: number;
}

export const IDENTITY_DELAYS: IdentityDelays = { exitAfterMs: 30_000, reportExpiresMs: 10_000, newServerMs: 30_000 };
