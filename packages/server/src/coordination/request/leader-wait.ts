import type { ClusterView } from '../../replica/cluster-view.ts';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';

/**
 * Retry interval while this server sees no leader change. Other servers may already have a leader.
 */
const RETRY_MS = 20;

/**
 * Lets one request wait for a leader during a grace period. The period starts when this server lost
 * its quorum or, if it has a quorum, when the request first found no leader. Without a quorum, a
 * request therefore fails with a clear error long before the client times out.
 */
export class LeaderWait {
  readonly #view: ClusterView;
  readonly #graceMs: number;
  #waitsUntilMs: number | undefined;
  #cancel: (() => void) | undefined;

  constructor(view: ClusterView, graceMs: number) {
    this.#view = view;
    this.#graceMs = graceMs;
  }

  /**
   * Calls `retry` after a change of the cluster view or a short delay, or `giveUp` if the grace
   * period is over. Only one wait may be active at a time.
   */
  begin(retry: () => void, giveUp: () => void): void {
    const nowMs = performance.now();
    this.#waitsUntilMs ??= nowMs + this.#view.graceLeftMs(this.#graceMs);
    const leftMs = this.#waitsUntilMs - nowMs;
    if (leftMs <= 0) {
      giveUp();
      return;
    }
    const stopListening = this.#view.onChange(() => {
      clearTimeout(timer);
      retry();
    });
    const timer = setTimeout(
      () => {
        stopListening();
        retry();
      },
      Math.min(RETRY_MS, leftMs),
    );
    this.#cancel = () => {
      stopListening();
      clearTimeout(timer);
    };
  }

  cancel(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }
}

/**
 * Returns true if this server can reach a majority of the members, so that an election can succeed.
 */
export type QuorumCheck = () => boolean;

/**
 * The failure for a request that found no leader. It includes the cause if this server knows it.
 */
export function noLeader(parts: { readonly view: ClusterView; readonly quorumReachable: QuorumCheck }): Failure {
  const message = parts.view.obstacle;
  return rejected(parts.quorumReachable() ? 'NO_LEADER' : 'NO_QUORUM', message === undefined ? {} : { message });
}

/** The failure for a local read on a server that has no data yet: see `ClusterView.hasData`. */
export function noData(parts: Parameters<typeof noLeader>[0]): Failure {
  if (parts.view.leaderId === 0) return noLeader(parts);
  return rejected('NOT_SYNCED', {
    message: "This server does not have the cluster's data yet. Retry in a moment, or try another server.",
  });
}
