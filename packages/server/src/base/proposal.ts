import type { RefusalReason } from '@zkl/consensus';
import type { Result } from '@zkl/state-machine';

/** Why a write was not proposed: the node's reasons, and the leader's own. */
export type ProposalRefusal = RefusalReason | 'memoryFull' | 'levelTooLow';

/** What became of a proposal: see ConsensusNode.propose. */
export type ProposalReply =
  | { readonly kind: 'applied'; readonly result: Result }
  | { readonly kind: 'refused'; readonly reason: ProposalRefusal }
  | { readonly kind: 'unknown' };
