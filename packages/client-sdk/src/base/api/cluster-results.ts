import type { SecurityStatus } from './credentials.ts';
import type { ZklError } from './zkl-error.ts';

/** A server's role in the cluster. `looking` means that it is taking part in an election. */
export type ServerRole = 'looking' | 'following' | 'leading' | 'unknown';

/** A hash of the entire state at a zxid: 16 hexadecimal digits, equal on all servers. */
export interface DigestPoint {
  readonly zxid: bigint;
  readonly digest: string;
}

/** The replication status of another server, as seen by the leader. */
export interface PeerStatus {
  readonly serverId: number;
  readonly connected: boolean;
  /** True if the server is synchronised with the leader and counts towards commit quorums. */
  readonly synced: boolean;
  /** The last zxid that the server has on disk. */
  readonly durableZxid: bigint;
  /** The server's replication lag, in bytes of log. */
  readonly lagBytes: number;
}

/** One server's view of itself and the cluster. The server needs no quorum to report it. */
export interface ServerStatus {
  readonly clusterId: string;
  readonly serverId: number;
  /** The address at which the server was queried. */
  readonly address: string;
  readonly role: ServerRole;
  /**
   * True if the server is serving clients: it is a leader with a synchronised quorum, or a follower
   * that is synchronised with such a leader.
   */
  readonly serving: boolean;
  readonly epoch: number;
  /** 0 if the server knows of no leader. */
  readonly leaderId: number;
  readonly lastLoggedZxid: bigint;
  readonly committedZxid: bigint;
  readonly appliedZxid: bigint;
  readonly digest: string;
  readonly digestZxid: bigint;
  /** Recent digests, oldest first. */
  readonly digests: readonly DigestPoint[];
  /** Reported only by the leader. */
  readonly peers: readonly PeerStatus[];
  /** The zkl version that the server runs. */
  readonly version: string;
  readonly uptimeMs: number;
  readonly znodes: number;
  /** The zxid of the snapshot that recovery would start from; 0n if there is no snapshot. */
  readonly snapshotZxid: bigint;
  readonly logBytes: number;
  /** Why the server currently refuses writes (for example, a full disk), or `''`. */
  readonly writesRefused: string;
  /** Why the server is currently not serving clients, if it knows, or `''`. */
  readonly notServing: string;
  /**
   * The cluster UUID: 32 hexadecimal digits that identify the cluster's data. Servers with
   * different cluster UUIDs hold unrelated data. Undefined while the server does not know it yet.
   */
  readonly history: string | undefined;
  /** If the cluster was restored from a backup: the cluster UUID of the backed-up cluster. */
  readonly parentHistory: string | undefined;
  readonly security?: SecurityStatus | undefined;
  readonly clock?: ClockStatus | undefined;
}

/** A server's wall clock. */
export interface ClockStatus {
  /** How far it was ahead of this machine's clock when the status arrived. Negative if behind. */
  readonly offsetMs: number;
  /**
   * How far the time of new writes is ahead of it. Below feature level 6 that time never goes back,
   * so it stays ahead after a leader's clock was corrected. From that level on, this is 0.
   */
  readonly writesAheadMs: number;
}

/** One server's result in `statusAll`: its status, or the error that prevented getting it. */
export type ServerStatusReport =
  | { readonly kind: 'ok'; readonly address: string; readonly serverId: number; readonly status: ServerStatus }
  | {
      readonly kind: 'failed';
      readonly address: string;
      /** Undefined if no server has reported which member has this address. */
      readonly serverId: number | undefined;
      readonly error: ZklError;
    };

/** A server of the cluster. */
export interface Member {
  readonly serverId: number;
  /** The `host:port` at which other servers and clients reach this server. */
  readonly address: string;
  /** An observer replicates the data and serves clients, but has no vote. */
  readonly role: 'voter' | 'observer';
  /**
   * False if the server runs with the option `observer`, and so is never promoted.
   */
  readonly wantsVote: boolean;
  /** Whether this is the reporting server, or has a connection to it. */
  readonly connected: boolean;
  /** Undefined unless the leader reports. */
  readonly health: MemberHealth | undefined;
  /**
   * The members have changed, and this initial member runs without `initialClusterState: existing`.
   * It starts a second cluster if all initial members are like that and lose their data.
   */
  readonly mayBootstrap: boolean;
}

/** A member as the leader sees it. */
export interface MemberHealth {
  /**
   * The member is synchronized with the leader, and is not recovering from a loss of data. A voter
   * then counts toward quorums, and an observer can be promoted.
   */
  readonly counts: boolean;
  /** How far the member is behind the leader, in bytes of log. */
  readonly lagBytes: number;
  /** The time since the leader last received a message from the member, or since it was elected. */
  readonly silentMs: number;
}

/** The cluster's members, as reported by the server `serverId`. */
export interface ClusterMembers {
  readonly clusterId: string;
  readonly members: readonly Member[];
  /** The zxid of this member list, which is committed; 0 if the members have never changed. */
  readonly membersZxid: bigint;
  /** Whether a membership change is in progress. */
  readonly changing: boolean;
  /** How many more voters can fail without a loss of quorum. Only the leader reports it. */
  readonly failuresTolerated: number | undefined;
  /** 0 if the server knows of no leader. */
  readonly leaderId: number;
  readonly epoch: number;
  readonly serverId: number;
  /** The cluster UUID: see {@link ServerStatus.history}. */
  readonly history: string | undefined;
}

/** The server that `connect` reached. */
export interface ServerInfo {
  readonly serverId: number;
  readonly address: string;
  /** 0 if the server knows of no leader. */
  readonly leaderId: number;
  readonly epoch: number;
}

/**
 * When a cluster raises its feature level.
 *
 * - `wait`: automatically, once all servers have supported the next level for
 *   `timing.upgradeDelayMs` (a server option).
 * - `now`: as soon as all servers support the next level.
 * - `hold`: not until the plan is changed.
 */
export type LevelPlan = 'wait' | 'now' | 'hold';

/** The feature levels that one member supports, as known to the queried server. */
export interface LevelMember {
  readonly serverId: number;
  /** False if the queried server has no peer connection to this member. */
  readonly connected: boolean;
  /** The member's zkl version. Undefined if the member has not reported it. */
  readonly version: string | undefined;
  /** The highest feature level that the member supports. */
  readonly levelMax: number;
  /**
   * The highest feature level that the member's data directory has been prepared for. Releases that
   * do not support this level cannot open the directory.
   */
  readonly levelPrepared: number;
}

/**
 * The feature level of a cluster, which determines the kinds of entries that its log may contain.
 * It is never lowered.
 */
export interface ClusterLevel {
  readonly level: number;
  /** The highest feature level that the cluster can reach with the releases that it runs. */
  readonly levelMax: number;
  readonly plan: LevelPlan;
  /** Ordered by server id. */
  readonly members: readonly LevelMember[];
  /**
   * Milliseconds until the cluster raises its feature level automatically, if nothing changes
   * before then. Undefined if no raise is scheduled.
   */
  readonly risesInMs: number | undefined;
  /** 0 if no leader is known. */
  readonly leaderId: number;
}

/** Limits that apply to all servers of a cluster. */
export interface ClusterLimits {
  /** The maximum size of a znode's data, in bytes. */
  readonly valueBytesMax: number;
  /** The maximum number of open sessions. */
  readonly sessionsMax: number;
}
