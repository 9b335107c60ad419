// Everything that this package needs from the server. The server implements these interfaces, so
// the package holds neither the state machine nor the access policy.
import type { ChangeHistory, ChangeTail, ReadSteps } from '@zkl/state-machine';
import type { Acl, AuthId, SessionId, SingleReply, Zxid } from '@zkl/wire';
import type { Runtime } from './runtime.ts';

/** The part of `net.Socket` that the front end uses. */
export interface ClientSocket {
  readonly remoteAddress?: string | undefined;
  readonly writableLength: number;
  on(event: 'data', listener: (chunk: Buffer) => void): unknown;
  on(event: 'drain' | 'end' | 'close' | 'error', listener: () => void): unknown;
  write(bytes: Uint8Array): boolean;
  pause(): unknown;
  resume(): unknown;
  end(): unknown;
  destroy(): unknown;
}

/** One run of a server. */
export interface Host<Socket extends ClientSocket = ClientSocket> {
  readonly runtime: Runtime;
  readonly logger: HostLogger;
  readonly changes: Pick<ChangeHistory, 'first' | 'end' | 'read'>;
  readonly delivery: Delivery;
  readonly appliedZxid: Zxid;
  /** False once the server has had no quorum for `timing.leaderGraceMs`. Closes all connections. */
  readonly isServing: boolean;
  /** The size limit of a request: the limit of a value plus 64 KiB. */
  readonly frameBytesMax: number;
  /** Starts counting a partially received frame against the server's memory and time limits. */
  partialRequest(onRefused: () => void): PartialFrame;
  /** The figures for four-letter words. Undefined if this client lacks the right `observe`. */
  status(socket: Socket): HostStatus | undefined;
  /** Called once for each connection. It must not call `events` before `attach` is called. */
  link(socket: Socket, events: LinkEvents): Link;
}

/** Spreads the watch events of all the server's protocols over turns of the event loop. */
export interface Delivery {
  /** False if a connection with events must `wait`. */
  readonly maySend: boolean;
  /** Runs `task` in a later turn, in which it may send. Ignores a task that already waits. */
  wait(task: () => void): void;
  /** Counts new events, once for all connections that share them. */
  onEncoded(bytes: number): void;
  /** Reports how many watches a change matches, so that its writer can be slowed down. */
  onMatched?(zxidCounter: number, bytes: number, watches: number): void;
  /** Charges a socket write to the current turn. */
  onSent(bytes: number): void;
}

/** The server's logger. The front end limits the rate of its own lines. */
export interface HostLogger {
  warn(fields: { readonly event: string }, message: string): void;
  error(fields: { readonly event: string }, message: string): void;
}

/** One partially received frame. */
export interface PartialFrame {
  /** Reports how many of its bytes are buffered. May call `onRefused` synchronously. */
  hold(bytes: number): void;
  end(): void;
}

/** What four-letter words report about the server. */
export interface HostStatus {
  /** The version of zkl. */
  readonly version: string;
  readonly serverId: number;
  readonly clientPort: number;
  readonly uptimeMs: number;
  readonly mode: 'leader' | 'follower' | 'standalone';
  /** Connected and synchronized followers. Reported only for a leader. */
  readonly followers: number;
  readonly syncedFollowers: number;
  readonly znodes: number;
  readonly ephemerals: number;
  readonly dataBytes: number;
  readonly sessionTimeoutMsMin: number;
  readonly sessionTimeoutMsMax: number;
}

/** The first frame of a connection. */
export interface ConnectRequest {
  /** The session to resume, or undefined to open a new one. */
  readonly session: SessionId | undefined;
  /** The client's password, or for a new session 16 random bytes that become its password. */
  readonly secret: Uint8Array;
  /** The requested session timeout, at least 1. */
  readonly timeoutMs: number;
  readonly lastSeen: Zxid;
}

/** A session that is attached to a connection. */
export interface AttachedSession {
  readonly session: SessionId;
  readonly timeoutMs: number;
  /** The session's attachment number in the state machine. Each write carries it as a fence. */
  readonly attachment: number;
}

/** A read of the znode tree. */
export interface LinkQuery {
  /** `QUERY_GET`, `QUERY_EXISTS` or `QUERY_CHILDREN`. */
  readonly query: number;
  readonly path: string;
  /** For `QUERY_CHILDREN`, the last name of the previous page. Otherwise empty. */
  readonly startAfter: string;
  /** For `QUERY_CHILDREN`. Default: a large page. */
  readonly pageSize?: number | undefined;
}

/**
 * The server's side of one connection: a session stream for writes, and synchronous reads beside
 * it. The link checks grants. ACLs are checked by the front end for reads and events, and by the
 * state machine for writes.
 */
export interface Link {
  /**
   * Opens or resumes a session, and leads to `onAttached` or `onEnd`. Before `onAttached`, the
   * server must have applied `lastSeen`, and the leader must have confirmed a heartbeat.
   */
  attach(request: ConnectRequest): void;
  /** Flow control for `submit`. `onWantsMore` reports when it becomes true. */
  readonly wantsMore: boolean;
  /** Submits writes and syncs, encoded as on a session stream. The link may keep the bytes. */
  submit(operations: Uint8Array): void;
  /** Sends a heartbeat to the leader. Numbers start at 1 and increase. */
  ping(number: number): void;
  /**
   * Adds an ordering barrier: `callback` runs just before this server applies the write. It does
   * not throw. Returns a function that removes the barrier.
   */
  beforeWrite(clientId: string, requestId: number, callback: () => void): () => void;
  /** Checks the grant, and reads the current state. A znode's data is valid until that changes. */
  read(query: LinkQuery): SingleReply;
  /** Checks the grant, and counts a znode's descendants. */
  count(path: string): ReadSteps<SingleReply>;
  /** The number of a znode's children, or 0 if it does not exist. Checks no grant. */
  childCount(path: string): number;
  followChanges(): ChangeTail;
  /** Counts a request that was not submitted, for the statistics of the client's owner. */
  countRequest(isFailure: boolean, nowMs: number): void;
  /** True once the reads of all the server's connections have used up their time slice. */
  readonly isSliceSpent: boolean;
  chargeSlice(ms: number): void;
  /** Calls back in a later slice. A read that has begun goes before its owner's other reads. */
  awaitSlice(resume: () => void, hasBegun: boolean): void;
  /** The ACL of a znode, or undefined if it does not exist. Checks no grant. */
  aclOf(path: string): Acl | undefined;
  /** The paths of the session's ephemeral znodes. Checks no grant. */
  ephemerals(): readonly string[];
  /** Whether the grants allow knowing about a znode, or about its children. Audits nothing. */
  maySee(path: string, children: boolean): boolean;
  /** The auth IDs of the socket itself: `ip` and, with a verified client certificate, `x509`. */
  readonly socketAuthIds: readonly AuthId[];
  /**
   * Switches to the caller that has this token, if there is one. Resolves to false if the
   * connection must close with AUTHFAILED. Called only while no request is in progress.
   */
  authenticate(token: string): Promise<boolean>;
  /** True if the caller has `admin` at the root, and so passes every ACL. Read for each write. */
  readonly isSuper: boolean;
  /** False if anyone could bypass an ACL at this path through zkl's own protocols. Logs why. */
  protects(path: string): boolean;
  /** Charges one watch to the server's memory budget. Returns false if it does not fit. */
  takeWatch(bytes: number): boolean;
  releaseWatch(bytes: number): void;
  /** Reports the size of the connection's buffers. May lead to `onEvicted` of any connection. */
  setBuffered(bytes: number): void;
  /** Called once, possibly from within one of the `LinkEvents`. The session stays open. */
  close(): void;
}

/** Callbacks from a link to its connection. None of them throws, and late calls are ignored. */
export interface LinkEvents {
  onAttached(attached: AttachedSession): void;
  /** The replies to submitted operations, in order. The bytes are valid only during the call. */
  onReplies(replies: Uint8Array): void;
  /** The leader has confirmed all heartbeats up to this number. */
  onPong(number: number): void;
  onWantsMore(): void;
  /** The server has no memory left for this connection's buffers. */
  onEvicted(): void;
  /**
   * Closes the connection.
   *
   * @param isExpired - True only if the password is wrong, or a quorum knows that the session has
   *   ended. A connecting client is then told that its session expired, and gives up its locks.
   * @param reason - A sentence for the log, if this refuses a connect request.
   */
  onEnd(isExpired: boolean, reason: string): void;
}
