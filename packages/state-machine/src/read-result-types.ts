import type { ErrorCode, Quota, SessionId, Stat, Zxid, NodeRef, Reply } from '@zkl/wire';

/** The result of a failed read, with a code such as NO_NODE or BAD_ARGUMENTS. */
export interface ReadError {
  readonly kind: 'error';
  readonly code: ErrorCode;
  readonly path: string;
}

/** A read's reply without the zxid. Its bytes are copies, which the caller may keep. */
type Answer<Kind extends Reply['kind']> = Omit<Extract<Reply, { kind: Kind }>, 'zxid'>;

export type NodeAnswer = Answer<'node'>;
export type ExistsAnswer = Answer<'exists'>;
/** The children are sorted by the UTF-8 bytes of their names. */
export type ChildrenAnswer = Answer<'children'>;
export type RegisterAnswer = Omit<Answer<'register'>, 'kind'>;
export type CountAnswer = Answer<'count'>;
export type QuotaAnswer = Answer<'quota'>;

export interface ChildrenOptions {
  /**
   * Returns only names that sort after this one by their UTF-8 bytes. It need not exist. Default:
   * starts with the first child.
   */
  readonly startAfter?: string | undefined;
  /** The maximum number of children, from 1 to 10,000. Default 1,000. */
  readonly limit?: number | undefined;
  /**
   * The maximum size of the page in bytes, except that a page has at least one child. Default 1
   * MiB.
   */
  readonly maxBytes?: number | undefined;
  readonly withStat?: boolean | undefined;
  readonly withData?: boolean | undefined;
}

export interface SessionAnswer {
  /** The zxid that created the session. */
  readonly id: SessionId;
  readonly timeoutMs: number;
  /** A copy of the SHA-256 hash of the session's secret. */
  readonly secretHash: Uint8Array;
  /** The number of ephemeral znodes that the session owns. */
  readonly ephemerals: number;
  /** The number that the session's guarded writes must have. 0 until the first `sessionAttach`. */
  readonly attachment: number;
}

/**
 * A znode whose TTL has expired, with its state at that time. A later write to the znode
 * invalidates the finding.
 */
export interface ExpiredNodeAnswer extends NodeRef {
  readonly mzxid: Zxid;
}

/** The server's measure of how long ago znodes were modified. */
export interface TtlClock {
  /** The current time on the clock that `ZnodeStateMachine.passedMs` is set from. */
  readonly nowMs: number;
  /**
   * Returns a lower bound on the time since the write `mzxid`, whose timestamp in the log is
   * `mtimeMs`.
   */
  readonly ageMs: (mzxid: Zxid, mtimeMs: number) => number;
}

/** A reap command that was proposed with a write id, and its position in the log. */
export interface NamedReap {
  readonly requestId: number;
  readonly zxid: Zxid;
}

/** A subtree that exceeds a soft limit of its quota, and its usage. */
export interface SoftQuotaExcess extends Pick<QuotaAnswer, 'count' | 'bytes'> {
  readonly path: string;
  readonly quota: Quota;
}

/** One step of a scan of the sessions. `next` is the next cursor, or undefined at the end. */
export interface SessionScan {
  readonly sessions: readonly SessionAnswer[];
  readonly next: number | undefined;
}

/** One step of a scan of the scheduled jobs. `next` is as in {@link SessionScan}. */
export interface JobScan {
  readonly paths: readonly string[];
  readonly next: number | undefined;
}

/** One step of a scan of the ephemeral znodes. `next` is as in {@link SessionScan}. */
export interface EphemeralScan {
  readonly nodes: readonly { readonly path: string; readonly stat: Stat }[];
  readonly next: number | undefined;
}
