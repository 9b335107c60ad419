import type { ServerId } from '@zkl/consensus';
import type { ErrorCode } from '@zkl/wire';

/** What a server can ask of the leader on a request connection. */
export type MemberRequest =
  | { readonly kind: 'announce'; readonly address: string; readonly wantsVote: boolean }
  | { readonly kind: 'remove'; readonly ids: readonly ServerId[] }
  | { readonly kind: 'lead'; readonly id: ServerId | undefined };

/**
 * The result of a member request:
 *
 * - `done`: `id` is the announced server's id or the new leader's, and 0 after a removal.
 * - `retry`: nothing changed, and the request may succeed later.
 * - `unknown`: the request may have taken effect.
 * - `refused`: nothing changed, and a repetition would fail too.
 */
export type LeaderReply =
  | { readonly kind: 'done'; readonly id: ServerId }
  | { readonly kind: 'retry' | 'unknown'; readonly message: string }
  | { readonly kind: 'refused'; readonly code: ErrorCode; readonly message: string };

/** A server's response to a member request. A follower responds with the leader's address. */
export type MemberReply = LeaderReply | { readonly kind: 'redirect'; readonly address: string };

/** The reason for a request that found no leader to serve it. */
export const NO_LEADER =
  'No leader with a quorum is available. Start a majority of the voters, or restore the cluster if they are lost.';
