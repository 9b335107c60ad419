/** A position in the total order of writes. It has the same shape as the type in @zkl/consensus. */
export interface Zxid {
  readonly epoch: number;
  readonly counter: number;
}

/**
 * A session id is the zxid that created the session; zero means no session. The public API
 * represents it as `epoch << 32 | counter`.
 */
export type SessionId = Zxid;

/** The zxid before all writes. As a session id it means no session. */
export const ZXID_ZERO: Zxid = Object.freeze({ epoch: 0, counter: 0 });

/**
 * Returns a negative number if `a` is before `b`, 0 if they are equal, and a positive number
 * otherwise.
 */
export function compareZxids(a: Zxid, b: Zxid): number {
  return a.epoch - b.epoch || a.counter - b.counter;
}

/** The metadata of a znode. It has the same eleven fields as ZooKeeper's Stat. */
export interface Stat {
  /** The zxid that created the znode. */
  readonly czxid: Zxid;
  /** The zxid that last changed the znode's data. */
  readonly mzxid: Zxid;
  /**
   * When the znode was created, in milliseconds since the Unix epoch by the timestamps in the log.
   * `mtimeMs` is when its data last changed.
   */
  readonly ctimeMs: number;
  readonly mtimeMs: number;
  /**
   * The number of changes to the data. `cversion` counts changes to the children, and `aversion` to
   * the access control list. All are int32 values that start at 0 and skip -1 when they wrap
   * around.
   */
  readonly version: number;
  readonly cversion: number;
  readonly aversion: number;
  /** The session that owns an ephemeral znode, or zero for any other znode. */
  readonly ephemeralOwner: SessionId;
  /** The length of the data in bytes; 0 if the data is null. */
  readonly dataLength: number;
  readonly numChildren: number;
  /** The zxid that last created or deleted a child. */
  readonly pzxid: Zxid;
}
