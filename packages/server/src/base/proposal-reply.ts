import type { RefusalReason } from '@zkl/consensus';
import type { Result } from '@zkl/state-machine';

/**
 * Why a write was not proposed: either the consensus node refused it, or it failed the leader's
 * check of the memory limit or the feature level.
 */
export type ProposalRefusal = RefusalReason | 'memoryFull' | 'levelTooLow';

/**
 * The outcome of proposing a write. `unknown` means that it may still be committed. See
 * `ConsensusNode.propose`.
 */
export type ProposalReply =
  | { readonly kind: 'applied'; readonly result: Result }
  | { readonly kind: 'refused'; readonly reason: ProposalRefusal }
  | { readonly kind: 'unknown' };

/** The reply to a write that its server did not send to the leader. */
export type NotSent = Extract<ProposalReply, { kind: 'refused' }>;

/** Makes the sender of a write try again after a backoff. */
export const RETRY_LATER: NotSent = { kind: 'refused', reason: 'overloaded' };
