import type { ErrorCode, Quota, SessionId, Stat, Zxid, ChildAnswer, NodeRef } from '@zkl/wire';

/** The result of a failed read, with a code such as NO_NODE or BAD_ARGUMENTS. */
export interface ReadError {
  readonly kind: 'error';
  readonly code: ErrorCode;
  readonly path: string;
}

export interface NodeAnswer {
  readonly kind: 'node';
  /** A copy of the znode's data, which the caller may keep. */
  readonly data: Uint8Array | null;
  readonly stat: Stat;
}

export interface ExistsAnswer {
  readonly kind: 'exists';
  /** The znode's stat, or undefined if the znode does not exist. */
  readonly stat: Stat | undefined;
}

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

export interface ChildrenAnswer {
  readonly kind: 'children';
  /** The children, sorted by the UTF-8 bytes of their names. */
  readonly children: readonly ChildAnswer[];
  /** True if the znode has more children after this page. */
  readonly more: boolean;
  /** The stat of the parent znode. */
  readonly stat: Stat;
}

export interface RegisterAnswer {
  /** A copy of the value, or undefined if the register has never been written. */
  readonly value: Uint8Array | undefined;
  /** The register's version, or 0 if it has never been written. */
  readonly version: number;
  /** The zxid of the write that stored the value, or zero if there was none. */
  readonly mzxid: Zxid;
  /** How often clients have guessed the register's value. `hits` counts the correct guesses. */
  readonly guesses: number;
  readonly hits: number;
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

export interface CountAnswer {
  readonly kind: 'count';
  /** The number of descendants, not including the znode itself. */
  readonly count: number;
}

export interface QuotaAnswer {
  readonly kind: 'quota';
  /** The znode's quota. Undefined if it has none, in which case the usage is 0. */
  readonly quota: Quota | undefined;
  /** The number of znodes in the subtree, including its root. `bytes` is the size of their data. */
  readonly count: number;
  readonly bytes: number;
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
