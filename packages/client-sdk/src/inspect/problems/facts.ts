import type { CheckDataResponse, Diagnostics } from '@zkl/protocol/lean-inspect';
import type { ClusterLevel, ServerStatus } from '../../base/api/cluster-results.js';
import type { MemberOverview, Note } from '../overview-types.js';
import type { ProblemName } from './catalog.js';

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

/** What a server reports only in an overview. */
export interface ServerReport {
  readonly serverId: number;
  readonly dataBytes: number;
  /** 0 if there is no limit. */
  readonly dataBytesMax: number;
  readonly diagnostics: Diagnostics | undefined;
  /** Why it has lost its leadership, for each recent time, oldest first. */
  readonly lostLeaderships: readonly string[];
  /** For how long it has served without a change of its role or epoch. 0 if it does not serve. */
  readonly servingMs?: number;
  /** The epoch in which this process first served. */
  readonly firstEpoch?: number | undefined;
}

/** The problems in the data, with paths as the client sees them. */
export type DataFacts = Omit<CheckDataResponse, '$typeName' | 'header'>;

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

/** A line of `zkl status` about some servers. Those with a name are problems. */
export interface Finding {
  readonly name?: ProblemName | undefined;
  readonly servers: readonly number[];
  readonly note: Note;
}
