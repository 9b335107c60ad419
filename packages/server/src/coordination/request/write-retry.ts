import type { ServerId } from '@zkl/consensus';
import type { ErrorCode } from '@zkl/wire';
import type { ClusterView } from '../../replica/cluster-view.ts';
import type { ProposalRefusal } from '../../base/proposal-reply.ts';

/**
 * Returns where to send a write: the leader's id, 0 if this server leads, or undefined for nowhere.
 */
export function leaderForWrites(view: ClusterView): ServerId | undefined {
  if (view.stopping) return undefined;
  if (view.role === 'leading') return 0;
  return view.role === 'following' && view.serving && view.leaderId !== 0 ? view.leaderId : undefined;
}

/**
 * Initial backoff after the leader rejects a write for lack of capacity. It doubles up to the
 * maximum below, because each retry may send the whole write over the network again.
 */
const FULL_RETRY_MS = 10;
const FULL_RETRY_MS_MAX = 320;

/**
 * What to do with a write that the leader rejected: retry once there is a leader (`findLeader`),
 * retry after a backoff (`pause`), or fail. Streams and unary calls share this rule.
 */
export type AfterRefusal = 'findLeader' | 'pause' | WriteEnd;

/** The decision to stop retrying a write and fail it with `code`. */
export interface WriteEnd {
  readonly code: ErrorCode;
  /** True if the rejection proves that no earlier attempt of the write was applied either. */
  readonly isCertain: boolean;
}

/**
 * Decides how to continue after a rejected proposal. The rejected attempt changed nothing. But if
 * an earlier attempt may have been applied (`mayBeApplied`), only a retry can reveal its result.
 */
export function afterRefusal(reason: ProposalRefusal, mayBeApplied: boolean): AfterRefusal {
  if (reason === 'overloaded') return 'pause';
  // The feature level never decreases, so no earlier leader can have accepted this write either.
  if (reason === 'levelTooLow') return { code: 'UNIMPLEMENTED', isCertain: true };
  if (reason !== 'diskFull' && reason !== 'memoryFull') return 'findLeader';
  if (mayBeApplied) return 'pause';
  return { code: reason === 'diskFull' ? 'DISK_FULL' : 'MEMORY_FULL', isCertain: false };
}

/** Exponential backoff for a write that the leader rejects repeatedly: each delay doubles. */
export class Backoff {
  #nextMs = FULL_RETRY_MS;

  next(): number {
    const nowMs = this.#nextMs;
    this.#nextMs = Math.min(FULL_RETRY_MS_MAX, 2 * nowMs);
    return nowMs;
  }

  reset(): void {
    this.#nextMs = FULL_RETRY_MS;
  }
}

/** Without an id, the cluster would apply the write a second time. */
export const RETRY_NEEDS_ID = 'a write that may have been applied is resent only with a write id';
