import type { ProposalRefusal } from '../../base/proposal-reply.ts';

/** The outcome of a write that a follower forwarded to the leader. */
export type ForwardReply =
  /**
   * The write was committed and applied. `result` is encoded by the state machine's result codec.
   */
  | { readonly kind: 'result'; readonly result: Uint8Array }
  /** The write was rejected and has definitely not been applied. */
  | { readonly kind: 'refused'; readonly reason: ProposalRefusal }
  /** The write was sent, but no reply arrived. It may have been applied, or may still be. */
  | { readonly kind: 'unknown' };
