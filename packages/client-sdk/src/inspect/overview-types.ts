import type { CallOptions } from '../base/api/call-options.ts';
import type { ClusterLevel, Member, ServerRole, ServerStatus } from '../base/api/cluster-results.ts';

/** A server started or stopped serving. */
export interface RoleChange {
  /** That server's wall clock, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly role: ServerRole;
  readonly serving: boolean;
  readonly epoch: number;
  /** 0 if the server knew of no leader. */
  readonly leaderId: number;
  /** Why the server stopped serving, or `''`. */
  readonly reason: string;
}

/** A server was added or removed, or got or lost its vote. */
export interface MemberChange {
  /** The responding server's wall clock, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly epoch: number;
  readonly serverId: number;
  /** Its role after the change; undefined if it was removed. */
  readonly role: Member['role'] | undefined;
  /** True if it was not a member before. */
  readonly added: boolean;
}

/** A server's status, with its load. */
export interface MemberStatus extends ServerStatus {
  /** The number of open sessions in the cluster. */
  readonly sessions: number;
  /** The number of sessions that have a stream to this server. */
  readonly sessionsAttached: number;
  readonly watches: number;
  readonly dataBytes: number;
  /** The size above which this server, as the leader, rejects writes that add data. */
  readonly dataBytesMax: number;
}

/** One member. Its `health` and `connected` are the leader's view, if the leader responded. */
export interface MemberOverview extends Member {
  /** The member is an observer that becomes a voter when it has caught up. */
  readonly joining: boolean;
  /** Undefined if the member did not report its status: see `absence`. */
  readonly status: MemberStatus | undefined;
  /**
   * Why there is no status.
   *
   * - `unreachable`: the member has no peer connection.
   * - `noResponse`: it has one, but did not respond in time.
   */
  readonly absence: 'unreachable' | 'noResponse' | undefined;
  /** The member's zkl version, if it is known. */
  readonly version: string | undefined;
  /** At most 32, oldest first. A restart clears them. */
  readonly roleChanges: readonly RoleChange[];
}

/** The writes that a server applied in one second. */
export interface WriteSecond {
  /** 1 to 60. */
  readonly secondsAgo: number;
  readonly writes: number;
  readonly epoch: number;
}

/** The state digests of several servers, compared at the latest zxid that all of them report. */
export interface DigestComparison {
  readonly zxid: bigint;
  readonly equal: boolean;
  /** By server id. */
  readonly digests: ReadonlyMap<number, string>;
}

/** A finding about the cluster, as `zkl status` prints it. */
export type Note = readonly [text: string, severity: 'good' | 'plain' | 'warn' | 'bad'];

/** The whole cluster, as one server learned it from the others. */
export interface Overview {
  readonly clusterId: string;
  /** The cluster UUID: see {@link ServerStatus.history}. */
  readonly history: string | undefined;
  /** The server that responded. */
  readonly serverId: number;
  /** That server's wall clock, in milliseconds since the Unix epoch. */
  readonly nowMs: number;
  /** The leader according to the serving members, even if it did not respond. 0 for none. */
  readonly leaderId: number;
  readonly epoch: number;
  /** Voters and observers, sorted by id. */
  readonly members: readonly MemberOverview[];
  /** Up to 32 former members that the responding server has known since it started. */
  readonly removedIds: readonly number[];
  /** The last 32 that the responding server saw while it served, oldest first. */
  readonly memberChanges: readonly MemberChange[];
  /** The zxid of the member list; 0 if the members have never changed. */
  readonly membersZxid: bigint;
  /** Whether a membership change is in progress. */
  readonly changing: boolean;
  /** How many more voters can fail without a loss of quorum. Only the leader reports it. */
  readonly failuresTolerated: number | undefined;
  readonly level: ClusterLevel;
  /** The last minute, oldest first. Seconds without a write are absent. */
  readonly seconds: readonly WriteSecond[];
  /**
   * The responding server's change history contains every change since this time, in milliseconds
   * since the Unix epoch. Undefined if it contains every change since the cluster was bootstrapped.
   */
  readonly changesSinceMs: number | undefined;
  /** Undefined if the responding members report no digest for a common zxid. */
  readonly digests: DigestComparison | undefined;
  /** Servers that do not serve or reject writes, and the findings about security. */
  readonly notes: readonly Note[];
}

/** The result of {@link Inspector.describeZnode}. */
export interface ZnodeDescription extends Pick<Overview, 'changesSinceMs'> {
  /** The znode is deleted soon after its last child. */
  readonly container: boolean;
  /** Undefined unless the znode has a TTL. */
  readonly ttlMs: number | undefined;
}

/** Options of {@link Inspector.listAttributes}. */
export interface ListAttributesOptions extends CallOptions {
  /** The `next` of the previous page. Default: the first page. */
  readonly cursor?: string | undefined;
  /** Waits until the responding server has applied this zxid. */
  readonly atLeast?: bigint | undefined;
}

/** What the stat of a znode does not show. */
export interface ZnodeAttributes extends Pick<ZnodeDescription, 'container' | 'ttlMs'> {
  readonly path: string;
  /** Distinguishes the znode from earlier and later ones at the same path. */
  readonly czxid: bigint;
  readonly hasQuota: boolean;
  /** The znode has an ACL other than ZooKeeper's open ACL. */
  readonly hasAcl: boolean;
}

/** The result of {@link Inspector.listAttributes}. */
export interface AttributesPage {
  /** The zxid of the state that this page shows. */
  readonly zxid: bigint;
  /** The cluster's feature level, which decides what a copy can carry. */
  readonly featureLevel: number;
  /** Parents first. May be empty although more pages follow. */
  readonly znodes: readonly ZnodeAttributes[];
  /** The cursor of the next page; undefined after the last. */
  readonly next: string | undefined;
}
