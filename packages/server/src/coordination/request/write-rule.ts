import type { ServerId } from '@zkl/consensus';
import type { ErrorCode } from '@zkl/wire';
import type { ClusterView } from '../../replica/cluster-view.js';
import type { ProposalRefusal } from '../../base/proposal.js';

/** Where a write goes now: 0 for this server itself, else the leader. Undefined: there is none. */
export function leaderForWrites(view: ClusterView): ServerId | undefined {
  if (view.stopping) return undefined;
  if (view.role === 'leading') return 0;
  return view.role === 'following' && view.serving && view.leaderId !== 0 ? view.leaderId : undefined;
}

/**
 * How soon a write that was refused for want of room is tried again: it goes over the network to
 * the leader again.
 */
const FULL_RETRY_MS = 10;
const FULL_RETRY_MS_MAX = 320;

/**
 * What a refusal means for a write, whichever way it came: it ends with a code, or it is tried
 * again, when there is a leader (`findLeader`) or after a pause (`pause`).
 */
export type AfterRefusal = 'findLeader' | 'pause' | WriteEnd;

/** The write ends with this code. */
export interface WriteEnd {
  readonly code: ErrorCode;
  /** No earlier attempt has changed anything either. */
  readonly isCertain: boolean;
}

/**
 * The rule for a proposal that was not taken. It changed nothing; an earlier attempt of the same
 * write may have (`mayBeApplied`), and only another one can tell.
 */
export function afterRefusal(reason: ProposalRefusal, mayBeApplied: boolean): AfterRefusal {
  if (reason === 'overloaded') return 'pause';
  // Levels never fall, so no leader before has taken it.
  if (reason === 'levelTooLow') return { code: 'UNIMPLEMENTED', isCertain: true };
  if (reason !== 'diskFull' && reason !== 'memoryFull') return 'findLeader';
  if (mayBeApplied) return 'pause';
  return { code: reason === 'diskFull' ? 'DISK_FULL' : 'MEMORY_FULL', isCertain: false };
}

/** The pauses after refusals in a row: each twice as long as the one before. */
export class Pauses {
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
