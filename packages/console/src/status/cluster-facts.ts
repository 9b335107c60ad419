import type { ClusterLevel, ServerStatus } from '@zkl/client-sdk';
import type { MemberOverview } from '@zkl/client-sdk/inspect';
import type { DataFacts, ServerReport } from '@zkl/client-sdk/internal/facts';

/** What is known of one member. Its `serverId` is 0 if no server has reported it. */
export interface MemberFacts extends Pick<
  MemberOverview,
  'serverId' | 'address' | 'role' | 'health' | 'absence' | 'joining'
> {
  readonly status: ServerStatus | undefined;
  /** It runs, but has refused the request for its status with `TOO_MANY_CONNECTIONS`. */
  readonly isAtConnectionLimit?: boolean;
  /** What that refusal says about the limit. */
  readonly limitHint?: string | undefined;
}

/** The members and their leader, which is all that the state of the quorum depends on. */
export interface QuorumFacts {
  readonly members: readonly MemberFacts[];
  /** 0 if there is no leader. */
  readonly leaderId: number;
  /** Only the leader reports it. */
  readonly failuresTolerated: number | undefined;
}

/** One look at a cluster. */
export interface ClusterFacts extends QuorumFacts {
  readonly nowMs: number;
  readonly reports: readonly ServerReport[];
  readonly level: ClusterLevel | undefined;
  /** A text says why there are none. */
  readonly data: DataFacts | string;
  /** The servers that respond, but are not in the member list. */
  readonly formerMembers?: readonly number[];
  /** The ids of the responding servers by cluster UUID, if they have more than one. */
  readonly separateClusters?: readonly (readonly number[])[];
  /** The ids with which more than one server responds, and their addresses. */
  readonly duplicateIds?: readonly { readonly serverId: number; readonly addresses: readonly string[] }[];
  /** The cluster is one of `zkl cluster start`, whose commands can start its servers. */
  readonly isLocal?: boolean;
}
