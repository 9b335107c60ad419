import type { CallOptions } from '../base/api/call-options.ts';

/** The client that attached a session last. */
export interface SessionClient {
  /** The client's option `name`, or `''`. It is not authenticated, so show `caller` beside it. */
  readonly name: string;
  /** The client's name in the access policy, or `''` without a policy. */
  readonly caller: string;
  /** The client's IP address as the server sees it, or `''`. */
  readonly address: string;
  /** `zkl` or `zookeeper`. */
  readonly protocol: string;
  readonly serverId: number;
  /** Whether the client still has a stream to that server. */
  readonly connected: boolean;
}

/** An open session. */
export interface SessionInfo {
  readonly sessionId: bigint;
  readonly timeoutMs: number;
  readonly ephemeralCount: number;
  /** The paths of some of its ephemeral znodes, without those that the caller may not read. */
  readonly ephemerals: readonly string[];
  /** Undefined if no responding server has opened or attached this session since it started. */
  readonly client: SessionClient | undefined;
  /** When the session expires without another heartbeat. Undefined if no leader responded. */
  readonly expiresInMs: number | undefined;
  /** The leader rejects the session's heartbeats, so it will expire. */
  readonly ending: boolean;
  /** Less than half of the timeout is left. Unless it is a lease, a heartbeat is missing. */
  readonly silent: boolean;
  /**
   * Set for a lease, which is healthy until it expires. Only the server that granted it knows this,
   * until it restarts.
   */
  readonly isLease?: true;
}

/** Options of {@link Inspector.listSessions}. */
export interface ListSessionsOptions extends CallOptions {
  /** Only these sessions, at most 500. Those that do not exist are left out. Default: all. */
  readonly sessionIds?: readonly bigint[] | undefined;
  /** 1 to 500. Default: 100. */
  readonly pageSize?: number | undefined;
  /** The `next` of the previous page. Default: the first page. */
  readonly cursor?: string | undefined;
  /** How many ephemeral znodes to list for each session: 0 to 1,000. Default: 3. */
  readonly ephemeralsMax?: number | undefined;
}

/** One page of sessions, in no particular order. It may be short or empty although more follow. */
export interface SessionPage {
  readonly sessions: readonly SessionInfo[];
  /** The cursor of the next page, which only the same server can return. Undefined at the end. */
  readonly next: string | undefined;
  /** The number of open sessions. */
  readonly total: number;
}

/** Options of {@link Inspector.endSession}. */
export interface EndSessionOptions extends CallOptions {
  /** Called about twice a second while the session exists, with the time until it expires. */
  readonly onProgress?: ((expiresInMs: number) => void) | undefined;
}

/** `permit` is one permit of a semaphore. A leader election is an `exclusive` lock. */
export type LockMode = 'exclusive' | 'read' | 'write' | 'permit';

/** A holder or a waiter. */
export interface LockEntry {
  /** The path of its ephemeral znode. */
  readonly path: string;
  readonly mode: LockMode;
  /** 0 for a lock of the redlock adapter, which is a TTL znode. */
  readonly sessionId: bigint;
  /** The zxid that created the znode. For a holder, this is the fencing token. */
  readonly token: bigint;
  /** When it joined the queue, in milliseconds since the Unix epoch. */
  readonly createdAtMs: number;
  /** Undefined if the data is null or longer than 256 bytes. */
  readonly data: Uint8Array | undefined;
  /**
   * Set instead of `data` if that is too long: its length, and its beginning, which is empty beyond
   * 4,096 bytes.
   */
  readonly longData?: { readonly bytes: number; readonly start: Uint8Array };
  /**
   * For a function of `withLock` or `withPermit` that holds a contended lock: the locks and
   * semaphores for which calls inside it have waited for 10 s. Undefined for other holders, in
   * browsers, and unless client and server are of 0.15 or later.
   */
  readonly waitsFor?: readonly string[] | undefined;
  /** Undefined unless the caller has the right `observe`. Its `ephemerals` are empty. */
  readonly session: SessionInfo | undefined;
}

/** A lock, a read-write lock, a semaphore or a leader election that has a holder or a waiter. */
export interface LockInfo {
  readonly path: string;
  /** The first `entriesMax` holders. A semaphore may have none. */
  readonly holders: readonly LockEntry[];
  /** The first `entriesMax` waiters, in the order in which they will acquire the lock. */
  readonly waiters: readonly LockEntry[];
  readonly holderCount: number;
  readonly waiterCount: number;
  /** True for an election of this SDK that created its parent znode, and for Curator's latch. */
  readonly isElection?: boolean | undefined;
  /**
   * Set if kinds of lock that do not all wait for each other by default share this path, such as
   * `Curator mutex` and `zkl write lock`. A waiter may then be a second holder.
   */
  readonly conflictingKinds?: readonly string[] | undefined;
  /**
   * The number of permits of a semaphore, as its waiters report it: the largest, if they differ.
   * Undefined without a waiter, and unless it and the server are of 0.15 or later.
   */
  readonly limit?: number | undefined;
  /** About how many calls wait. Set together with `limit`. Both can be two seconds old. */
  readonly waitingCalls?: number | undefined;
}

/** Options of {@link Inspector.listLocks}. */
export interface ListLocksOptions extends CallOptions {
  /** Only locks that have waiters. Every lock of a deadlock has one. Default: false. */
  readonly contended?: boolean | undefined;
  /** Only locks whose path contains this text, ignoring case. Default: all. */
  readonly contains?: string | undefined;
  /** Also the queues of scheduled jobs below the path. Older servers ignore it. Default: false. */
  readonly withJobs?: boolean | undefined;
  /** 1 to 200. Default: 50. */
  readonly pageSize?: number | undefined;
  /** The `next` of the previous page. Default: the first page. */
  readonly cursor?: string | undefined;
  /** How many holders, and how many waiters, to list for each lock: 1 to 250. Default: 10. */
  readonly entriesMax?: number | undefined;
}

/** One page of locks, sorted by path. It may be short or empty although more follow. */
export interface LockPage {
  readonly locks: readonly LockInfo[];
  /** The cursor of the next page. Undefined at the end. */
  readonly next: string | undefined;
}
