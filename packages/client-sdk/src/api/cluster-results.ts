import type { SecurityStatus } from './credentials.js';
import type { ZklError } from './zkl-error.js';

/** What a server does in the cluster. `looking`: it takes part in an election. */
export type ServerRole = 'looking' | 'following' | 'leading' | 'unknown';

/** The digest of the whole state at a zxid: 16 hexadecimal digits, the same on all servers. */
export interface DigestPoint {
  readonly zxid: bigint;
  readonly digest: string;
}

/** How the leader sees another server. */
export interface PeerStatus {
  readonly serverId: number;
  readonly connected: boolean;
  /** True when it is synchronised, and counts for commits. */
  readonly synced: boolean;
  /** The last zxid that it has on disk. */
  readonly durableZxid: bigint;
  /** How far it lags, in bytes of log. */
  readonly lagBytes: number;
}

/** How one server sees itself and the cluster. It answers without a quorum. */
export interface ServerStatus {
  readonly clusterId: string;
  readonly serverId: number;
  /** Where it was asked. */
  readonly address: string;
  readonly role: ServerRole;
  /**
   * True when it serves: a leader with a synchronised quorum, or a follower synchronised with such
   * a leader.
   */
  readonly serving: boolean;
  readonly epoch: number;
  /** 0 when it knows none. */
  readonly leaderId: number;
  readonly lastLoggedZxid: bigint;
  readonly committedZxid: bigint;
  readonly appliedZxid: bigint;
  readonly digest: string;
  readonly digestZxid: bigint;
  /** Recent digests, the newest last. */
  readonly digests: readonly DigestPoint[];
  /** Known to the leader only. */
  readonly peers: readonly PeerStatus[];
  /** zkl's version on the server. */
  readonly version: string;
  readonly uptimeMs: number;
  readonly znodes: number;
  /** The snapshot on disk that recovery would start from; 0n when there is none. */
  readonly snapshotZxid: bigint;
  readonly logBytes: number;
  /** Why the server refuses writes at present (its disk is full), or `''`. */
  readonly writesRefused: string;
  /** Why the server serves nobody at present, as far as it knows, or `''`. */
  readonly notServing: string;
  /**
   * The id of the history that its data belongs to, 32 hexadecimal digits. Servers with another id
   * have other data. Undefined while the server does not know it.
   */
  readonly history: string | undefined;
  /** The history that this one is a copy of, when it was restored from a backup. */
  readonly parentHistory: string | undefined;
  /** Undefined for servers of earlier releases, which check no rights. */
  readonly security?: SecurityStatus | undefined;
}

/** What one server answered to `statusAll`, or why it did not. */
export type ServerStatusReport =
  | { readonly kind: 'ok'; readonly address: string; readonly serverId: number; readonly status: ServerStatus }
  | {
      readonly kind: 'failed';
      readonly address: string;
      /** Undefined when no server has told whose address this is. */
      readonly serverId: number | undefined;
      readonly error: ZklError;
    };

/** A server of the cluster. */
export interface Member {
  readonly serverId: number;
  /** `host:port`, as other servers and clients reach it. */
  readonly address: string;
}

/** The members, as the server `serverId` knows them. */
export interface ClusterMembers {
  readonly clusterId: string;
  readonly members: readonly Member[];
  /** 0 when it knows none. */
  readonly leaderId: number;
  readonly epoch: number;
  readonly serverId: number;
  /** As in {@link ServerStatus}. */
  readonly history: string | undefined;
}

/** The server that `connect` reached. */
export interface ServerInfo {
  readonly serverId: number;
  readonly address: string;
  /** The leader that it knows of; 0 when none. */
  readonly leaderId: number;
  readonly epoch: number;
}

/**
 * When a cluster rises to the next level.
 *
 * - `wait`: by itself, once all its servers have known that level for some time
 *   (`timing.upgradeDelayMs` of the servers).
 * - `now`: as soon as all of them know it.
 * - `hold`: not before the plan is changed.
 */
export type LevelPlan = 'wait' | 'now' | 'hold';

/** What a member can do, as the server that was asked knows it. */
export interface LevelMember {
  readonly serverId: number;
  /** False when the server that was asked has no connection to it. */
  readonly connected: boolean;
  /** Its release. Undefined when it does not say so, as release 0.1 does not. */
  readonly version: string | undefined;
  /** The highest level that it knows. */
  readonly levelMax: number;
  /**
   * The highest level that its data folder is prepared for. Earlier releases cannot open the folder
   * any more.
   */
  readonly levelPrepared: number;
}

/** The level of a cluster: what may stand in its log. It never goes back. */
export interface ClusterLevel {
  readonly level: number;
  /** Where it ends with the present releases. */
  readonly levelMax: number;
  readonly plan: LevelPlan;
  /** In the order of ids. */
  readonly members: readonly LevelMember[];
  /**
   * In how many milliseconds the cluster rises by itself, if nothing changes until then. Undefined
   * when it does not.
   */
  readonly risesInMs: number | undefined;
  /** 0 when none is known. */
  readonly leaderId: number;
}

/** Limits that all servers of a cluster share. */
export interface ClusterLimits {
  /** Bytes of one value. */
  readonly valueBytesMax: number;
  /** Sessions open at a time. */
  readonly sessionsMax: number;
}
